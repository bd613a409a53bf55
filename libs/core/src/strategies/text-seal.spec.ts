import { TextSeal } from './text-seal.js';

const seal = (...secrets: string[]) => new TextSeal('shop', secrets, 'registry');

describe('a text in a system of others (W3)', () => {
  it.each([[['one']], [[]]])('survives sealing and opening with the secrets %j', (secrets) => {
    const both = seal(...secrets);
    expect(both.open(both.seal('10.0.0.1:{ä'))).toEqual({ text: '10.0.0.1:{ä' });
  });

  it('can be opened with an older secret during a rotation', () => {
    expect(seal('new', 'old').open(seal('old').seal('x'))).toEqual({ text: 'x' });
  });

  it('is refused if its writer has another secret, another cluster, or none', () => {
    const others = [seal('two'), seal(), new TextSeal('other', ['one'], 'registry')];
    for (const other of others)
      expect(seal('one').open(other.seal('x'))).toMatchObject({ reason: 'unknownKey' });
    expect(seal().open(seal('one').seal('x'))).toMatchObject({ reason: 'unknownKey' });
  });

  it('is refused if it was changed', () => {
    const sealed = seal('one').seal('10.0.0.1');
    const body = Buffer.from(sealed.split(':')[1] ?? '', 'base64');
    for (let at = 0; at < body.length; at++) {
      const changed = Buffer.from(body);
      changed[at] = (changed[at] ?? 0) ^ 1;
      const text = `${sealed.split(':')[0]}:${changed.toString('base64')}`;
      expect(seal('one').open(text)).toMatchObject({ reason: 'forged' });
    }
    expect(seal('one').open('')).toMatchObject({ reason: 'unknownKey' });
    expect(seal('one').open(`${sealed.split(':')[0]}:`)).toMatchObject({ reason: 'forged' });
  });
});
