import { checkShop } from '../../package/application/shop-story.js';

describe.each([11, 12] as const)('the shop on Nest %i, on a mesh', (nest) => {
  checkShop(nest, 'mesh');
});
