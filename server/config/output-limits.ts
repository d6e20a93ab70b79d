/** Parsed `client-output-buffer-limit`: limits on output buffered for slow clients. */
import { type OptionType, type Parsed, size } from './option-types.js';

export interface OutputLimits {
  /** Hard limit in bytes for normal clients. */
  readonly normal: number;
  /** Limits for subscribers, as in Redis. 0 disables a limit. */
  readonly pubsub: { readonly hardBytes: number; readonly softBytes: number; readonly softS: number };
}

/** Matches values that set only the replica client class, which Cartwheel does not have. */
const REPLICA_CLASS = /^(?:\s*(?:slave|replica)(?:\s+\S+){3})+\s*$/i;
const NORMAL_CLASS = /(?:^|\s)normal\s+(\S+)(?:\s+\S+){2}(?:\s|$)/i;
const PUBSUB_CLASS = /(?:^|\s)pubsub\s+(\S+)\s+(\S+)\s+(\d{1,9})(?:\s|$)/i;

/**
 * Accepts a single size for normal clients, or Redis's `class hard soft seconds` form. Omitted classes keep their
 * limits. For normal clients, the soft limit is ignored and 0 selects the default.
 */
export function outputLimits(min: number, max: number, defaults: OutputLimits): OptionType<OutputLimits> {
  const [normalSize, pubsubSize] = [size(min, max), size(0, max)];
  return {
    bounds: `${normalSize.bounds}, or as in redis.conf`,
    hasWords: true,
    applies: (text) => !REPLICA_CLASS.test(text),
    parse(text, before = defaults): Parsed<OutputLimits> {
      const [, hard, soft, seconds] = PUBSUB_CLASS.exec(text) ?? [];
      const named = NORMAL_CLASS.exec(text)?.[1] ?? (hard === undefined ? text : undefined);
      let { normal, pubsub } = before;
      if (named !== undefined) {
        const parsed = named === '0' ? { ok: true as const, value: defaults.normal } : normalSize.parse(named);
        if (!parsed.ok) return parsed;
        normal = parsed.value;
      }
      if (hard !== undefined && soft !== undefined) {
        const [hardBytes, softBytes] = [pubsubSize.parse(hard), pubsubSize.parse(soft)];
        if (!hardBytes.ok) return hardBytes;
        if (!softBytes.ok) return softBytes;
        pubsub = { hardBytes: hardBytes.value, softBytes: softBytes.value, softS: Number(seconds) };
      }
      return { ok: true, value: { normal, pubsub } };
    },
    print: ({ normal, pubsub: { hardBytes, softBytes, softS } }) =>
      `normal ${normal} 0 0 slave 0 0 0 pubsub ${hardBytes} ${softBytes} ${softS}`,
  };
}
