import { keyword } from '../arguments/words.js';
import { changingSettings } from '../barriers/pipeline-barrier.js';
import type { Handler } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { OK, respond } from '../reply.js';

const MODES = ['locks', 'full'] as const;

/** `DYNAMO ORDER [LOCKS | FULL]` */
export const order: Handler = changingSettings(({ server, connection, args, slot }) => {
  const { order: own } = connection.requests;
  if (args.length === 2) return respond(slot, own.mode ?? server.config.commandOrder);
  if (args.length > 3) fail(SYNTAX_ERROR);
  own.mode = MODES.find((mode) => mode.toUpperCase() === keyword(args[2])) ?? fail(SYNTAX_ERROR);
  respond(slot, OK);
});
