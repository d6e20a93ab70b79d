/** Draws this site on the left, with a link to each other site on the right. */
import { lagText } from '../../monitoring/status/format.js';
import type { SiteLinkStatus, SiteStatus } from '../../monitoring/status/status-fields.js';

const WIDTH = 540;
const ROW_HEIGHT = 76;
const BOX_WIDTH = 104;
const BOX_HEIGHT = 48;
const LABEL_X = 268;
const REMOTE_X = 390;
const NAME_LENGTH_MAX = 11;

/** The CSS class that colours a link. */
export function kindOf({ state }: SiteLinkStatus): string {
  if (state === 'live') return 'good';
  return state === 'catching-up' ? 'busy' : 'bad';
}

export function Mesh({ site: { name, links } }: { site: SiteStatus }) {
  const height = links.length * ROW_HEIGHT;
  const rows = links.map((_, at) => (at + 0.5) * ROW_HEIGHT);
  const arcs = rows.flatMap((from, at) =>
    rows
      .slice(at + 1)
      .map((to, gap) => `M${REMOTE_X + BOX_WIDTH},${from}q${40 + 9 * gap},${(to - from) / 2} 0,${to - from}`),
  );
  return (
    <figure class="mesh">
      <svg viewBox={`-1 0 ${WIDTH} ${height}`} role="img" aria-label="The links of this site">
        <path class="unobserved" d={arcs.join('')} />
        {links.map((link, at) => (
          <g class={kindOf(link)}>
            <path
              d={`M${BOX_WIDTH},${height / 2}c25,0 15,${rows[at] - height / 2} 44,${rows[at] - height / 2}H${REMOTE_X}`}
            />
            <text class="state" x={LABEL_X} y={rows[at] - 13}>
              {link.state}
            </text>
            <text x={LABEL_X} y={rows[at] + 14}>
              out {lagText(link.lagOutMs)} · in {lagText(link.lagInMs)}
            </text>
            <SiteBox name={link.name} x={REMOTE_X} y={rows[at]} />
          </g>
        ))}
        <SiteBox name={name || 'this site'} x={0} y={height / 2} />
      </svg>
      {arcs.length > 0 && (
        <figcaption class="note">The other sites' consoles show the state of the grey links.</figcaption>
      )}
    </figure>
  );
}

function SiteBox({ name, x, y }: { name: string; x: number; y: number }) {
  return (
    <g>
      <title>{name}</title>
      <rect x={x} y={y - BOX_HEIGHT / 2} width={BOX_WIDTH} height={BOX_HEIGHT} rx="10" />
      <text class="name" x={x + BOX_WIDTH / 2} y={y}>
        {name.length > NAME_LENGTH_MAX ? `${name.slice(0, 5)}…${name.slice(-5)}` : name}
      </text>
    </g>
  );
}
