/** A host with more interfaces than Linux allows a socket to join a multicast group on, such as one with many container networks. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const PROGRAM = join(__dirname, '../../programs/many-interfaces.mjs');

it('gossip works on all of 27 interfaces', () => {
  const output = execFileSync('unshare', ['-n', process.execPath, PROGRAM, '27'], { encoding: 'utf8' });
  expect(JSON.parse(output)).toEqual({ heard: 27 });
});
