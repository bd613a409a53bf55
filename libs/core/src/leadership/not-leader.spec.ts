import { HttpException, IntrinsicException } from '@nestjs/common';
import { notLeader } from './not-leader.js';

const leadership = { leader: { name: 'b', incarnation: '1', token: 3 } };

describe('the error for callers on other nodes than the leader (N5)', () => {
  it('has code and leader as GraphQL extensions, which drivers keep', () => {
    const error = notLeader('graphql', leadership, 'Orders.close()');
    expect(error).toMatchObject({ extensions: { code: 'CLUSTER_NOT_LEADER', leader: 'b' } });
    expect(error.message).toBe('only the leader handles this request: b');
    // Apollo's driver overwrites the code of every `HttpException`. Nest logs other errors as unexpected.
    expect(error).not.toBeInstanceOf(HttpException);
    expect(error).toBeInstanceOf(IntrinsicException);
  });

  it('is a 503 for HTTP clients', () => {
    expect(notLeader('http', leadership, 'Orders.close()')).toMatchObject({
      status: 503,
      response: { statusCode: 503, code: 'CLUSTER_NOT_LEADER', leader: 'b' },
    });
  });

  it('names the method and the leader for calls from code', () => {
    const error = notLeader('code', leadership, 'Orders.close()');
    expect(error).toMatchObject({ name: 'ClusterError', code: 'CLUSTER_NOT_LEADER' });
    expect(error.message).toBe('Orders.close() runs on the leader only; b leads');
  });
});
