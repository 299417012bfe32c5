using CasPaxos.Acceptors;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Registers.Acceptors;

/// <summary>
/// Gives the configuration of its client to an acceptor that is behind, and repeats the request. Nothing had changed
/// there (rule 18).
/// </summary>
/// <param name="acceptor">The acceptor.</param>
/// <param name="current">Returns the newest configuration that the client knows.</param>
internal sealed class IntroducingAcceptor(IAcceptor acceptor, Func<Configuration> current)
    : IAcceptor, ISnapshotSource, INearAcceptor, IDiskAcceptor
{
    public bool IsNear => acceptor is INearAcceptor { IsNear: true };

    public bool IsCold => acceptor is IDiskAcceptor { IsCold: true };

    public bool IsLocked => acceptor is IDiskAcceptor { IsLocked: true };

    public TimeSpan ScanDebt => IDiskAcceptor.DebtOf(acceptor);

    public IAcceptor Inner => acceptor;

    public ISnapshotStore? Snapshots => (acceptor as ISnapshotSource)?.Snapshots;

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var replies = await acceptor.AskAsync(batch, cancellationToken);
        for (var i = 0; i < replies.Count; i++)
        {
            if (replies[i] is AcceptorReply.Behind)
            {
                // The whole batch has one epoch, so all replies are the same.
                await acceptor.ConfigureAsync(current(), cancellationToken);
                return await acceptor.AskAsync(batch, cancellationToken);
            }
        }

        return replies;
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        acceptor.ScanAsync(request, cancellationToken);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        acceptor.ConfigureAsync(configuration, cancellationToken);
}
