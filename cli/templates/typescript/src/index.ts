// Stack traces then name the lines of the TypeScript files that are loaded afterwards.
process.setSourceMapsEnabled(true);

export { contracts } from './contract';
