// biome-ignore lint/style/useImportType: the decorators need `Context` at run time.
import { Context, Contract, Returns, Transaction } from 'fabric-contract-api';

/** Counts how often each name was greeted. Clients can call each `@Transaction`. */
export class Greeter extends Contract {
    /** Records a greeting, and returns the new count. */
    @Transaction()
    @Returns('number')
    async greet(ctx: Context, name: string): Promise<number> {
        if (name === '') {
            throw new Error('the name must not be empty');
        }
        const count = (await this.count(ctx, name)) + 1;
        await ctx.stub.putState(name, Buffer.from(String(count)));
        return count;
    }

    /** Returns how often a name was greeted. */
    @Transaction(false)
    @Returns('number')
    async count(ctx: Context, name: string): Promise<number> {
        const stored = await ctx.stub.getState(name);
        return stored.length === 0 ? 0 : Number(Buffer.from(stored).toString());
    }

    /** Logs the stack of an error. The client gets only its message. */
    override async aroundTransaction(...call: Parameters<Contract['aroundTransaction']>) {
        try {
            return await super.aroundTransaction(...call);
        } catch (error) {
            console.error(error);
            throw error;
        }
    }
}

export const contracts = [Greeter];
