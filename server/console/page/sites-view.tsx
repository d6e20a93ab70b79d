/** The links to other sites, the homes of key prefixes, and the data retained for sites that are behind. */
import { isRetentionHigh } from '../../monitoring/status/faults.js';
import { bytesText, lagText } from '../../monitoring/status/format.js';
import type { HomeStatus, SiteLinkStatus } from '../../monitoring/status/status-fields.js';
import { Bar, Card, type Column, Table } from './components.js';
import { kindOf, Mesh } from './mesh.js';
import type { ViewProps } from './view-props.js';

const LINK_COLUMNS: readonly Column<SiteLinkStatus>[] = [
  { title: 'site', cell: ({ name }) => name },
  {
    title: 'state',
    cell: (link) => (
      <>
        <span class={`tag ${kindOf(link)}`}>{link.state}</span>
        {link.reason && <div class="note held">{link.reason}</div>}
      </>
    ),
  },
  { title: 'lag out', kind: 'number', cell: ({ lagOutMs }) => lagText(lagOutMs) },
  { title: 'lag in', kind: 'number', cell: ({ lagInMs }) => lagText(lagInMs) },
  {
    title: 'verified',
    kind: 'number',
    cell: ({ verifiedAgoMs: ms }) => (ms === null ? 'unknown' : `${lagText(ms)} ago`),
  },
  { title: 'clock skew', kind: 'number', cell: ({ skewMs }) => lagText(skewMs && Math.abs(skewMs)) },
];

const HOME_COLUMNS: readonly Column<HomeStatus>[] = [
  {
    title: 'prefix',
    kind: 'bytes',
    cell: ({ prefix }) => (prefix === '' ? <i>all other keys</i> : <bdi class="written">{prefix}</bdi>),
  },
  {
    title: 'home',
    cell: ({ site, isMoving }) => (
      <>
        {site} {isMoving && <div class="warn held">moving: writes are refused</div>}
      </>
    ),
  },
];

export function SitesView({ status: { data } }: ViewProps) {
  if (!data?.site?.links.length) return null;
  const { site } = data;
  return (
    <>
      <div class="beside">
        <Card title="Mesh" note={`as seen by ${data.asked}`}>
          <Mesh site={site} />
        </Card>
        <div class="stack">
          <Card title="Homes" note="Only a prefix's home site can write its keys">
            <Table rows={site.homes} columns={HOME_COLUMNS} empty="No prefix has a home." />
          </Card>
          <Card title="Retention" note="Deleted data that is kept for sites that are behind">
            <p>
              <Bar part={site.retainedBytes / site.retainBytesMax} isHigh={isRetentionHigh(site)} />{' '}
              {bytesText(site.retainedBytes)} of {bytesText(site.retainBytesMax)} on the fullest node
            </p>
          </Card>
        </div>
      </div>
      <Card title="Links" note="Writes older than the lag have arrived">
        {site.silentNodes.length > 0 && (
          <p class="warn">The lag omits writes that are only on {site.silentNodes.join(', ')}.</p>
        )}
        {site.removedBy.length > 0 && <p class="warn">This site was removed by {site.removedBy.join(', ')}.</p>}
        <Table rows={site.links} columns={LINK_COLUMNS} />
      </Card>
    </>
  );
}
