export { failedWithCode } from './detail-code.js';
export {
  type Coded,
  cleaned,
  cleanedValues,
  codeAndValues,
  hasPart,
  joined,
  type Message,
  means,
  render,
  type Said,
  said,
  saidBy,
  say,
  textOf,
  type Wording,
  withCode,
} from './message.js';
export { withCodeOfOldText } from './old-texts.js';
export { type MessageCode, TEXTS } from './texts.js';
