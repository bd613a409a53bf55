/** Each deploy of the test replaces this file. */
export const RELEASE: string = 'first';
