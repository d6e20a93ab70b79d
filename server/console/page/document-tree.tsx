/** Shows a JSON document as a tree. A branch is split into its children only while it is expanded. */
import { useMemo, useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import type { Excerpt } from '../api-types.js';
import { visibleJson } from '../escaping.js';
import { childrenOf, type Label, rootOf, type Span, type TreeNode } from '../json-tree.js';
import { callApi, useQuery } from './api-client.js';
import { countOf, QueryResult, Quiet } from './components.js';

export function DocumentTree({ named }: { named: NamedKey }) {
  const query = useQuery(() => callApi('document', named), []);
  return (
    <QueryResult query={query}>
      {(json) => (json.length === 0 ? <Quiet>There is no such key.</Quiet> : <Tree json={json} />)}
    </QueryResult>
  );
}

function Tree({ json }: { json: Excerpt }) {
  const root = useMemo(() => rootOf(json), [json]);
  const { bytes, length } = json;
  return (
    <>
      <div class="tree">
        <Row text={bytes} node={root} startsOpen={true} />
      </div>
      {bytes.length < length && (
        <Quiet>
          Only the first {bytesText(bytes.length)} of {bytesText(length)} are shown.
        </Quiet>
      )}
    </>
  );
}

function Row({ text, node, startsOpen = false }: { text: string; node: TreeNode; startsOpen?: boolean }) {
  const [isOpen, setOpen] = useState(startsOpen);
  if (node.kind === 'scalar' || node.span.count === 0) {
    return (
      <div class="leaf">
        <Caption node={node} />
      </div>
    );
  }
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <Caption node={node} />
      </summary>
      {isOpen && <Children text={text} span={node.span} />}
    </details>
  );
}

function Children({ text, span }: { text: string; span: Span }) {
  const nodes = useMemo(() => childrenOf(text, span), [text, span]);
  return (
    <ul>
      {nodes.map((node) => (
        <li>
          <Row text={text} node={node} />
        </li>
      ))}
    </ul>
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
      {node.kind === 'scalar' ? <JsonText of={node.text} /> : <Size of={node.span} />}
      {node.isTruncated && <span class="tag poor">truncated</span>}
    </>
  );
}

function LabelText({ of: label }: { of: Label }) {
  if (label === undefined) return null;
  if (typeof label === 'number') return <span class="written quiet">{label}: </span>;
  return (
    <span class="written member">
      <JsonText of={label} />:{' '}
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

function JsonText({ of: { bytes, length } }: { of: Excerpt }) {
  return (
    <>
      <bdi class="written">{visibleJson(bytes)}</bdi>
      {bytes.length < length && <span class="quiet"> … {bytesText(length)}</span>}
    </>
  );
}
