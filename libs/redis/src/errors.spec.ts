import { explainedAtFirst } from './errors.js';

it.each([
  ['Linux', 'read ECONNRESET'],
  ['macOS', 'write EPIPE'],
  ['Windows', 'write ECONNABORTED'],
])('suggests TLS if the server hangs up at once, as %s reports it', (_, message) => {
  expect(String(explainedAtFirst(new Error(message)))).toContain('rediss://');
});
