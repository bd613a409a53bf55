import { TextLogger } from '../../telemetry/text-logger.js';
import {
  OnElectionAcquired,
  OnElectionLost,
  OnLeadershipAcquired,
  subscriptionsOf,
} from './handler.decorators.js';

afterEach(() => jest.restoreAllMocks());

function listSubscriptions(decorator: MethodDecorator): unknown {
  class Feed {
    @decorator
    follow(): void {}
  }
  return subscriptionsOf(Reflect.get(Feed.prototype, 'follow'));
}

it('lets wrappers and map() use the decorators of a new term without options', () => {
  const warn = jest.spyOn(TextLogger.prototype, 'warn').mockReturnValue();
  const forTerm: Parameters<typeof OnLeadershipAcquired> = [];
  const forElection: Parameters<typeof OnElectionAcquired> = ['feed'];
  const standIn: typeof OnLeadershipAcquired = OnElectionAcquired;
  const decorators = [
    OnLeadershipAcquired(...forTerm),
    ...['feed'].map(OnLeadershipAcquired),
    OnElectionAcquired(...forElection),
    ...['feed'].map(OnElectionAcquired),
    standIn({ retry: false }),
  ];
  expect(decorators.flatMap(listSubscriptions)).toEqual([
    { type: 'leadershipAcquired' },
    { type: 'leadershipAcquired' },
    { type: 'electionAcquired', pattern: 'feed' },
    { type: 'electionAcquired', pattern: 'feed' },
    { type: 'electionAcquired', retry: false },
  ]);
  expect(warn).not.toHaveBeenCalled();
});

it('lets a program choose between the two decorators of an election', () => {
  const chosen: typeof OnElectionAcquired = OnElectionLost;
  expect(listSubscriptions(chosen('feed'))).toEqual([{ type: 'electionLost', pattern: 'feed' }]);
});
