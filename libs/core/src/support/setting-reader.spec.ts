import { SettingReader } from './setting-reader.js';

const setting = (given?: unknown) => ({ option: 'gossip.ttl', variable: 'CLUSTER_GOSSIP_TTL', given });

describe('SettingReader', () => {
  it('prefers the option in code over the environment, and the environment over the default', () => {
    const reader = new SettingReader({ CLUSTER_GOSSIP_TTL: '2' });
    expect(reader.integer(setting(3), 0, 9, 1)).toBe(3);
    expect(reader.integer(setting(), 0, 9, 1)).toBe(2);
    expect(new SettingReader({ CLUSTER_GOSSIP_TTL: ' ' }).integer(setting(), 0, 9, 1)).toBe(1);
    expect(reader.problems).toEqual([]);
  });

  it('falls back to the default after a problem, and collects all problems', () => {
    const reader = new SettingReader({ CLUSTER_GOSSIP_TTL: '12' });
    expect([reader.integer(setting(), 0, 9, 1), reader.flag(setting(), true)]).toEqual([1, true]);
    expect(reader.integer(setting(1.5), 0, 9, 1)).toBe(1);
    expect(reader.problems).toEqual([
      {
        option: 'gossip.ttl',
        value: '12',
        rule: 'a whole number from 0 to 9',
        variable: 'CLUSTER_GOSSIP_TTL',
      },
      { option: 'gossip.ttl', value: '12', rule: 'true or false', variable: 'CLUSTER_GOSSIP_TTL' },
      expect.objectContaining({ value: 1.5 }),
    ]);
  });

  it('ignores the URL that Kubernetes puts into CLUSTER_PORT for a Service named `cluster`', () => {
    const env = { CLUSTER_PORT: 'tcp://10.96.0.17:80', CLUSTER_HOSTS: 'tcp://10.96.0.17:80' };
    const reader = new SettingReader(env);
    expect(reader.port({ option: 'port', variable: 'CLUSTER_PORT', given: undefined }, 7)).toBe(7);
    expect(reader.given({ option: 'hosts', variable: 'CLUSTER_HOSTS', given: undefined })).toBeDefined();
  });

  it('accepts common spellings of flags and lists', () => {
    const flag = (text: string): boolean =>
      new SettingReader({ CLUSTER_GOSSIP_TTL: text }).flag(setting(), false);
    expect(['true', 'TRUE', '1', 'yes'].map(flag)).toEqual([true, true, true, true]);
    expect(new SettingReader({}).flag(setting(false), true)).toBe(false);
    expect(new SettingReader({}).list(setting(' a, b ,'), 'names', () => true)).toEqual(['a', 'b']);
  });
});
