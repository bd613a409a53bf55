/** Translates between the elections and the registers of the cluster. */
import {
  ELECTIONS,
  SESSIONS,
  STORE_DEFAULTS,
  type ElectionContent,
  type ElectionEffect,
  type ElectionInput,
  type ElectionOutcome,
  type Register,
  type RegisterOperation,
  type RegisterOutcome,
  type SessionContent,
} from '@nest-cluster/protocol';
import { StoreValue } from '../codecs/store-value.js';

type Execution = Extract<ElectionEffect, { readonly type: 'execute' }>;

/** The input for a changed register of a session or an election. */
export function inputOf(key: string, register: Register | undefined): ElectionInput {
  const at = key.indexOf(':');
  const [space, name] = [key.slice(0, at), key.slice(at + 1)];
  const content = register && contentOf(register);
  if (space === SESSIONS)
    return { type: 'session', id: name, content: isSession(content) ? content : undefined };
  const record = register !== undefined && isElection(content) && { content, revision: register.revision };
  return { type: ELECTIONS, election: name, record: record || undefined };
}

export function operationOf({ key, operation }: Execution): RegisterOperation {
  if (operation.type === 'renew') return { ...operation, key };
  if (operation.type === 'delete') {
    const { revision } = operation;
    return {
      type: 'delete',
      key,
      condition: revision === undefined ? { type: 'none' } : { type: 'revision', revision },
    };
  }
  const { content, ...rest } = operation;
  return { ...rest, key, waitMs: 0, value: StoreValue.of(content, STORE_DEFAULTS.valueBytesMax).text };
}

export function outcomeOf(outcome: RegisterOutcome): ElectionOutcome {
  if (outcome.type !== 'done' && outcome.type !== 'conflict') return { type: 'failed' };
  const { type, register } = outcome;
  return { type, record: register && { content: contentOf(register), revision: register.revision } };
}

function contentOf({ value }: Register): ElectionContent | SessionContent {
  return new StoreValue(value).peek() as ElectionContent | SessionContent;
}

function isSession(content: object | undefined): content is SessionContent {
  return content !== undefined && 'elections' in content && Array.isArray(content.elections);
}

function isElection(content: object | undefined): content is ElectionContent {
  return content !== undefined && 'session' in content;
}
