export { type CertificateSummary, describeCertificates, writePem } from './certificate-files.js';
export { type CertificateRequest, type CertifiedKey, DAY, issueCertificate } from './issue.js';
