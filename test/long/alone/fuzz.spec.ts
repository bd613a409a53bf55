import { testsMaliciousNode } from '../../support/fuzz/malicious-node.js';
import { scaleCampaign } from '../../support/campaign-size.js';

describe('a cluster with a malicious node', () => {
  testsMaliciousNode(scaleCampaign(1_200));
});
