import { memoryEngine } from '../../../server/engine/store/engines/memory.ts'
import { engineContract } from './contract.ts'

engineContract('memory', () => memoryEngine.open(':memory:', 'p'))
