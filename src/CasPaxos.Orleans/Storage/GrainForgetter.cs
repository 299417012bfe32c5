using CasPaxos.Orleans.Admin;

namespace CasPaxos.Orleans.Storage;

/// <summary>Forwards to <see cref="CasPaxosAdmin"/>, with the results and exceptions of its own interface.</summary>
internal sealed class GrainForgetter(CasPaxosAdmin admin) : IGrainForgetter
{
    public Task<ForgetResult> PreviewAsync(GrainId grain, CancellationToken cancellationToken = default) =>
        ConvertAsync(admin.PreviewForgetAsync(grain, cancellationToken));

    public Task<ForgetResult> ForgetAsync(GrainId grain, CancellationToken cancellationToken = default) =>
        ConvertAsync(admin.ForgetAsync(grain, cancellationToken));

    public Task<IReadOnlyList<string>> PurgeAsync(
        IProgress<string>? progress = null, CancellationToken cancellationToken = default) =>
        admin.PurgeAsync(progress, cancellationToken);

    private static async Task<ForgetResult> ConvertAsync(Task<ForgottenGrain> forgetting)
    {
        try
        {
            var result = await forgetting;
            return new()
            {
                Deleted = result.Deleted,
                Remains = result.Remains,
                Warnings = result.Warnings,
                Copies = result.Copies,
            };
        }
        catch (AdminException refusal)
        {
            // No inner exception: an Orleans client may not know its type.
            throw new InvalidOperationException(refusal.Message);
        }
    }
}
