import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { logContract } from './contract.ts'

logContract(async () => ({ store: new MemoryLogStore() }), { isPersistent: false, isRemote: false })
