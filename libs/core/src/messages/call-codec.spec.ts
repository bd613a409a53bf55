import type { Class } from '../methods/methods.js';
import { findRegistries } from '../host/transformer/registries.js';
import { CallCodec } from './call-codec.js';

jest.mock('../host/transformer/registries.js', () => ({
  ...jest.requireActual('../host/transformer/registries.js'),
  findRegistries: jest.fn(),
}));

function codecHiding(type: Class, field: string): CallCodec {
  const table = new Map([[type, new Map([[field, {}]])]]);
  jest.mocked(findRegistries).mockReturnValueOnce([
    {
      _excludeMetadatas: table,
      _exposeMetadatas: new Map(),
      _transformMetadatas: new Map(),
      _typeMetadatas: new Map(),
      addTransformMetadata: () => undefined,
      getStrategy: () => 'none',
      getExcludedProperties: () => [field],
      getExposedProperties: () => [],
    },
  ]);
  return new CallCodec();
}

const declareUser = () =>
  class User {
    name = 'ada';
    password = 'hash';
  };

it.each([
  ['password', { name: 'ada', password: 'hash' }],
  ['token', { name: 'ada' }],
])('shows an excluded password only if the class of the caller hides it (it hides %s)', (field, fields) => {
  const [OfLeader, OfCaller] = [declareUser(), declareUser()];
  const result = codecHiding(OfCaller, field).decode(
    codecHiding(OfLeader, 'password').encode(new OfLeader()),
    { listErrors: () => [] },
  );
  expect(result).toBeInstanceOf(OfCaller);
  expect(Object.entries(result as object)).toEqual(Object.entries(fields));
  expect(result).toHaveProperty('password', 'hash');
});
