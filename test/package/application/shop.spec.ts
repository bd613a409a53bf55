import { checkShop } from './shop-story.js';

describe('the shop on Nest 12, on an engine', () => {
  checkShop(12, 'engine');
});
