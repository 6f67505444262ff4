import { type Context, Contract } from 'fabric-contract-api';

/** Counts how often each name was greeted. Clients can call every method. */
export class Greeter extends Contract {
    /** Records a greeting, and returns the new count. */
    async greet(ctx: Context, name: string): Promise<number> {
        if (name === '') {
            throw new Error('the name must not be empty');
        }
        const count = (await this.count(ctx, name)) + 1;
        await ctx.stub.putState(name, Buffer.from(String(count)));
        return count;
    }

    /** Returns how often a name was greeted. */
    async count(ctx: Context, name: string): Promise<number> {
        const stored = await ctx.stub.getState(name);
        return stored.length === 0 ? 0 : Number(Buffer.from(stored).toString());
    }
}

export const contracts = [Greeter];
