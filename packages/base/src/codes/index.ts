export {
  type Coded,
  cleaned,
  cleanedValues,
  codeAndValues,
  joined,
  type Message,
  render,
  type Said,
  said,
  say,
  textOf,
  type Wording,
  withCode,
} from './message.js';
export { means, OLD_REFUSALS } from './old-texts.js';
export { type MessageCode, TEXTS } from './texts.js';
