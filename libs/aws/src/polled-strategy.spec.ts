import { installed } from './client.js';
import { PolledStrategy, REUSE_MS } from './polled-strategy.js';

it('uses an answer again for some seconds, but not a failure', async () => {
  let mono = 0;
  const read = jest.fn(() => Promise.resolve<unknown[]>(['10.0.0.1', undefined]));
  const strategy = new PolledStrategy('ec2', read, () => mono);
  const discover = () => strategy.discover(new AbortController().signal);
  read.mockRejectedValueOnce(new Error('throttled'));
  await expect(discover()).rejects.toThrow('throttled');
  expect([await discover(), await discover()]).toEqual([['10.0.0.1:45893'], ['10.0.0.1:45893']]);
  expect(read).toHaveBeenCalledTimes(2);
  mono += REUSE_MS;
  await discover();
  expect(read).toHaveBeenCalledTimes(3);
});

it('D6: says that a list without this node is no answer', () => {
  expect(new PolledStrategy('ec2', () => Promise.resolve([])).explainEmptyList()).toContain('CLUSTER_EC2_');
});

it('names the command that installs a missing client', async () => {
  const load = () => Promise.reject(new Error("Cannot find module '@aws-sdk/client-ec2'"));
  await expect(installed('@aws-sdk/client-ec2', load)).rejects.toThrow(/npm install @aws-sdk\/client-ec2/);
});
