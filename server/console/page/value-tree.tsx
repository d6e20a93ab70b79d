/** Shows a value of any type with `isTree`. A branch is split into its children only while it is expanded. */
import { useMemo, useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import { visibleJson } from '../../types/view/escaping.js';
import type { Excerpt } from '../../types/view/forms.js';
import { childrenOf, type Label, rootOf, type Span, type TreeNode } from '../tree-nodes.js';
import { callApi, useReloadedQuery } from './api-client.js';
import { countOf, QueryResult, Quiet } from './components.js';
import type { ElementTask, StartTask } from './element-dialog.js';
import { IconButton } from './icon-button.js';

/** The shown value. Without `start`, it is read-only. */
interface Shown extends Excerpt {
  readonly version: string | null;
  readonly start: StartTask | undefined;
}

/** The labels from the root to a node. */
type Path = readonly NonNullable<Label>[];

export function ValueTree(props: { named: NamedKey; type: string; reloads: number; start: StartTask | undefined }) {
  const { named, type, reloads, start } = props;
  const query = useReloadedQuery(() => callApi('document', { ...named, type }), [type], reloads);
  return (
    <div aria-busy={query.isLoading}>
      <QueryResult query={query}>
        {(shown) => (shown.length === 0 ? <Quiet>There is no such key.</Quiet> : <Tree shown={{ ...shown, start }} />)}
      </QueryResult>
    </div>
  );
}

function Tree({ shown }: { shown: Shown }) {
  const { bytes, length } = shown;
  const root = useMemo(() => rootOf({ bytes, length }), [bytes, length]);
  return (
    <>
      <div class="tree">
        <Row shown={shown} node={root} parent={[]} startsOpen={true} />
      </div>
      {bytes.length < length && (
        <Quiet>
          Only the first {bytesText(bytes.length)} of {bytesText(length)} are shown.
        </Quiet>
      )}
    </>
  );
}

function Row(props: { shown: Shown; node: TreeNode; parent: Path; startsOpen?: boolean }) {
  const { shown, node, parent, startsOpen = false } = props;
  const path = node.kind === 'range' || node.label === undefined ? parent : [...parent, node.label];
  const [isOpen, setOpen] = useState(startsOpen);
  if (node.kind === 'scalar' || node.span.count === 0) {
    return (
      <div class="leaf">
        <Caption node={node} />
        <Actions shown={shown} node={node} path={path} />
      </div>
    );
  }
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <Caption node={node} />
        <Actions shown={shown} node={node} path={path} />
      </summary>
      {isOpen && <Children shown={shown} span={node.span} path={path} />}
    </details>
  );
}

function Children({ shown, span, path }: { shown: Shown; span: Span; path: Path }) {
  const nodes = useMemo(() => childrenOf(shown.bytes, span), [shown.bytes, span]);
  return (
    <ul>
      {nodes.map((node) => (
        <li>
          <Row shown={shown} node={node} parent={path} />
        </li>
      ))}
    </ul>
  );
}

function Actions({ shown: { version, start }, node, path }: { shown: Shown; node: TreeNode; path: Path }) {
  const hasTruncatedName = path.some((label) => typeof label !== 'number' && label.bytes.length < label.length);
  if (start === undefined || node.kind === 'range' || node.isTruncated || hasTruncatedName) return null;
  const steps = path.map((label) => (typeof label === 'number' ? String(label) : label.bytes));
  const place = visibleJson(`$${steps.map((step) => `[${step}]`).join('')}`);
  const seen = { id: `[${steps.join()}]`, version, digest: null };
  const button = (action: ElementTask['action'], label: string, hasName: boolean) => (
    <IconButton
      icon={action}
      label={`${label} ${place}`}
      press={() => start({ action, seen, place, skippedInputs: hasName ? 0 : 1 })}
    />
  );
  const isMember = typeof path.at(-1) === 'object';
  return (
    <span class="actions">
      {node.kind === 'container' && button('add', 'Add to', node.span.isObject)}
      {button('edit', 'Edit', isMember)}
      {path.length > 0 && button('remove', 'Delete', isMember)}
    </span>
  );
}

function Caption({ node }: { node: TreeNode }) {
  if (node.kind === 'range') {
    const { index, count } = node.span;
    return <span class="written quiet">{`${index} … ${index + count - 1}`}</span>;
  }
  return (
    <>
      <LabelText of={node.label} />
      {node.kind === 'scalar' ? <Literal of={node.text} /> : <Size of={node.span} />}
      {node.isTruncated && <span class="tag poor">truncated</span>}
    </>
  );
}

function LabelText({ of: label }: { of: Label }) {
  if (label === undefined) return null;
  if (typeof label === 'number') return <span class="written quiet">{label}: </span>;
  return (
    <span class="written member">
      <Literal of={label} />:{' '}
    </span>
  );
}

function Size({ of: { isObject, count } }: { of: Span }) {
  const [open, close] = isObject ? '{}' : '[]';
  return (
    <span class="written">
      {open}
      {count > 0 && <span class="quiet"> {countOf(count, isObject ? 'member' : 'item')} </span>}
      {close}
    </span>
  );
}

function Literal({ of: { bytes, length } }: { of: Excerpt }) {
  return (
    <>
      <bdi class="written">{visibleJson(bytes)}</bdi>
      {bytes.length < length && <span class="quiet"> … {bytesText(length)}</span>}
    </>
  );
}
