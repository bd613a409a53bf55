import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os';
import { AddressWatch } from './address-watch.js';
import { FakePlane } from '../../mesh/fakes.fixture.js';
import { NODE_RUNTIME } from '../../support/runtime.js';

jest.mock('node:os', () => ({ ...jest.requireActual<object>('node:os'), networkInterfaces: jest.fn() }));

const has = (...addresses: string[]): void => {
  const infos = addresses.map((address) => ({
    address,
    family: address.includes(':') ? 'IPv6' : 'IPv4',
    internal: false,
  }));
  jest.mocked(networkInterfaces).mockReturnValue({ eth0: infos as NetworkInterfaceInfo[] });
};

describe('AddressWatch', () => {
  let found: string[];
  let moves: string[];
  let watch: AddressWatch;
  let plane: FakePlane;

  beforeEach(() => {
    jest.useFakeTimers();
    found = [];
    moves = [];
    plane = new FakePlane({ name: 'me' } as FakePlane['config']);
    plane.move = (host) => {
      moves.push(host);
      const self = { ...plane.view().self, address: `${host}:7` as typeof plane.self.address };
      plane.show({ self });
    };
    plane.move('10.0.0.3');
    moves = [];
    watch = new AddressWatch(
      plane,
      () => found,
      () => undefined,
      NODE_RUNTIME,
    );
    watch.start();
  });
  afterEach(() => {
    watch.stop();
    jest.useRealTimers();
  });

  const after = (...addresses: string[]): string[] => {
    has(...addresses);
    jest.advanceTimersByTime(10_000);
    return moves;
  };

  it("advertises the new address when the host's address changes (T4)", () => {
    expect(after('10.0.0.3')).toEqual([]);
    expect(after('10.0.0.33')).toEqual(['10.0.0.33']);
  });

  it('keeps the address while the host has no other', () => {
    expect(after()).toEqual([]);
    expect(after('10.0.0.4', '10.0.0.3')).toEqual([]);
  });

  it('prefers the address that discovery lists when the host has several', () => {
    found = ['[fd00::3]:7', '[fd00::4]:7'];
    expect(after('10.0.0.3', 'fd00::3')).toEqual(['[fd00::3]']);
  });
});
