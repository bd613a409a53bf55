/** Types of bodies and answers by topic. `ClusterBus<Topics>` takes an interface of them. */

import type { Observable } from 'rxjs';

/** Without an interface, all topics, bodies and answers are allowed. */
type IsOpen<Topics> = [keyof Topics] extends [never] ? true : false;

/** Topics of the interface. */
export type TopicOf<Topics> = IsOpen<Topics> extends true ? string : keyof Topics & string;

/** Type of the body; nothing if the interface defines no `body`. */
export type BodyOf<Topics, Topic extends string> = Part<Topics, Topic, 'body'>;

/** Type of the answer; nothing if the interface defines no `answer`. */
export type AnswerOf<Topics, Topic extends string> = Part<Topics, Topic, 'answer'>;

type Part<Topics, Topic extends string, Name extends string> =
  IsOpen<Topics> extends true
    ? unknown
    : Topic extends keyof Topics
      ? Topics[Topic] extends Readonly<Record<Name, infer Value>>
        ? Value
        : undefined
      : never;

/** Result type of a handler function; any type if no answer is expected. */
export type ReturnOf<Topics, Topic extends string> =
  undefined extends AnswerOf<Topics, Topic>
    ? unknown
    : OneOrMany<AnswerOf<Topics, Topic>> | PromiseLike<OneOrMany<AnswerOf<Topics, Topic>>>;

type OneOrMany<Answer> = Answer | AsyncIterable<Answer> | Observable<Answer>;

/** The body may be omitted if it may be undefined. */
export type BodyAndOptions<Body, Options> = undefined extends Body
  ? [body?: Body, options?: Options]
  : [body: Body, options?: Options];
