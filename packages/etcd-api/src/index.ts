export * from './generated/index.js';
export { type GatewayMethod, gatewayMethods } from './json/gateway-methods.js';
