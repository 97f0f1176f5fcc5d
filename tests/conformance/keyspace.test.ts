import { describeConformance, reknitWith } from './suite.js';

describeConformance({ ...reknitWith('raft'), name: 'reknit-keyspace', isRelayed: true });
