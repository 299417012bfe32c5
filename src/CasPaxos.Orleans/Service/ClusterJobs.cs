using System.Diagnostics;
using CasPaxos.Orleans.Direct;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Collects the background jobs of all silos for the status. The health checks of clients ask for that status too, so
/// answers are shared, and nobody waits twice for a call that hangs.
/// </summary>
internal sealed class ClusterJobs(
    JobRunner own,
    StoreProbes probes,
    SiloVersions versions,
    IClusterMembershipService membership,
    ILocalSiloDetails self)
{
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Dictionary<SiloAddress, Call> _calls = [];

    /// <summary>Returns the jobs by the address of their silo, for those silos that answer in time.</summary>
    public async Task<Dictionary<string, JobStatusInfo[]?>> ReadAsync(CancellationToken cancellationToken)
    {
        Dictionary<SiloAddress, Call> calls;
        lock (_gate)
        {
            calls = _calls = membership.CurrentSnapshot.Members.Values
                .Where(member => member.Status == SiloStatus.Active && !member.SiloAddress.Equals(self.SiloAddress))
                .Select(static member => member.SiloAddress).Where(versions.HasService)
                .ToDictionary(static silo => silo, Ask);
        }

        await Task.WhenAll(calls.Values.Where(static call => call.Age < Patience).Select(Task (call) => call.Answer))
            .WaitAsync(Patience, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var found = new Dictionary<string, JobStatusInfo[]?> { [self.SiloAddress.ToString()] = own.Describe() };
        foreach (var (silo, call) in calls.Where(static one => one.Value.Answer.IsCompletedSuccessfully))
        {
            found[silo.ToString()] = await call.Answer;
        }

        return found;
    }

    private Call Ask(SiloAddress silo)
    {
        if (_calls.TryGetValue(silo, out var last) && (!last.Answer.IsCompleted || last.Age < Fresh))
        {
            return last;
        }

        var answer = Detached.Run(() => probes.JobsAsync(silo));
        answer.Ignore();
        return new(answer, Stopwatch.GetTimestamp());
    }

    private sealed record Call(Task<JobStatusInfo[]?> Answer, long Began)
    {
        public TimeSpan Age => Stopwatch.GetElapsedTime(Began);
    }
}
