import { test } from 'node:test';
import { kindConformance } from 'reknit/driver';

await kindConformance({ file: 'reknit.yaml', component: 'cache' }, test);
