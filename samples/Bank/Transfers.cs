namespace Bank;

/// <summary>The requests that move money.</summary>
internal static class Transfers
{
    /// <summary>Begins a transfer, and waits for its end. It goes on if the customer leaves.</summary>
    public static async Task<IResult> RunAsync(ITransferGrain transfer, Payment payment, CancellationToken aborted)
    {
        if (payment.Amount < 0 || payment.From == payment.To
            || string.IsNullOrWhiteSpace(payment.To) || (payment.From is { } from && string.IsNullOrWhiteSpace(from)))
        {
            return Results.BadRequest("A transfer needs two different accounts, and an amount of 0 or more.");
        }

        TransferStage stage;
        for (var pause = 5; (stage = await transfer.BeginAsync(payment)) == TransferStage.Running;)
        {
            await Task.Delay(pause, aborted);
            pause = Math.Min(2 * pause, 500);
        }

        return stage == TransferStage.Unclear
            ? Results.Conflict("The transfer was delayed for too long. Look for its id in the accounts' histories.")
            : Results.Ok(stage == TransferStage.Done);
    }
}
