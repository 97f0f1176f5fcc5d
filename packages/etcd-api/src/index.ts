export { decodeFillRequest, encodeFillRequest, type FilledKey, type FilledLease, type FillRequest } from './fill-request.js';
export * from './generated/index.js';
export { decodeBase64View } from './json/base64.js';
export { type GatewayMethod, gatewayMethods } from './json/gateway-methods.js';
export { decodeRouteHint, encodeRouteHint, ROUTE_METADATA, type RouteHint } from './route-hint.js';
