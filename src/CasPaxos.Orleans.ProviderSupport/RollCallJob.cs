using CasPaxos.Orleans.Direct;
using CasPaxos.Partitions;
using CasPaxos.Registers.Membership;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Answers each <see cref="RollCall"/> for this silo: for its register service, and for the providers that have
/// connections of their own.
/// </summary>
internal sealed partial class RollCallJob(IServiceProvider services, ILogger<RollCallJob> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>After this time, the silo tells the command that it is still trying.</summary>
    private static readonly TimeSpan QuietMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Guid, RollCallWatch> _watches = [];

    /// <summary>The last question that was answered, by the id of the cluster.</summary>
    private readonly Dictionary<Guid, Guid> _answered = [];

    public static void AddTo(IServiceCollection services)
    {
        JobRunner.AddTo(services);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, RollCallJob>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, RejoinJob>());
    }

    /// <summary>Returns the open hosts of the register service and of the providers.</summary>
    public static IEnumerable<RegisterHost> FindOpenHosts(IServiceProvider services) => services
        .GetServices<RegisterHost>().Concat(services.GetService<ProviderHosts>()?.Hosts ?? [])
        .Where(static host => host.IsOpen);

    public void Participate(ISiloLifecycle lifecycle) =>
        JobRunner.Of(services).Add(lifecycle, new("replica check", RollCall.Interval, RunAsync));

    private static async Task<Objection?> FindObjectionAsync(
        string silo, RollCallQuestion question, Configuration current, List<RegisterHost> hosts, CancellationToken stop)
    {
        var objections = await Task.WhenAll(hosts.Select(
            host => RollCallTrial.FindObjectionAsync(silo, question, host.Use(current), host.FindNewMember, stop)));
        return objections.OfType<Objection>().MinBy(static one => one.KeepsQuorum);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        foreach (var cluster in FindOpenHosts(services).GroupBy(static host => host.View.Configuration.ClusterId))
        {
            var view = cluster.First().View;
            var watch = _watches[cluster.Key] = _watches.GetValueOrDefault(cluster.Key) ?? new(RejoinJob.Covers(view));
            var slots = view.Configuration.For(RollCallQuestion.Key).All.Intersect(view.Listing).ToList();
            await watch.PeekAsync(
                view.Configuration.Epoch,
                slots.ConvertAll(slot => view.Slots[slot]!),
                () => AnswerAsync([.. cluster], stop),
                stop);
        }
    }

    private async Task AnswerAsync(List<RegisterHost> hosts, CancellationToken stop)
    {
        var (registers, time) = (hosts[0].Registers.Client, TimeProvider.System);
        var record = RollCallQuestion.In(registers);
        var (question, _) = await record.ReadAsync(stop);
        var (current, began) = (registers.Configuration, time.GetTimestamp());
        if (question is null || question.Epoch != current.Epoch || question.Until < time.GetUtcNow()
            || question.Id == _answered.GetValueOrDefault(current.ClusterId))
        {
            return;
        }

        var own = services.GetRequiredService<ILocalSiloDetails>();
        var silo = $"{own.Name} at {own.SiloAddress.Endpoint}";
        var trial = FindObjectionAsync(silo, question, current, hosts, stop);
        var mayObject = await Task.WhenAny(trial, Task.Delay(QuietMax, stop)) != trial;
        if (mayObject)
        {
            await TellAsync(new Objection(silo, Problem: null));
        }

        while (await OutcomeAsync() is { } objection)
        {
            mayObject = true;
            var isReplaced = !await TellAsync(objection);
            if (isReplaced || objection.KeepsQuorum || time.GetElapsedTime(began) >= RollCall.PatienceDefault)
            {
                LogObjection(objection.Problem!);
                _answered[current.ClusterId] = question.Id;
                await (isReplaced ? AnswerAsync(hosts, stop) : Task.CompletedTask); // The next turn may be too late.
                return;
            }

            await Task.Delay(RollCall.Interval, stop);
            trial = FindObjectionAsync(silo, question, current, hosts, stop);
        }

        if (mayObject)
        {
            await TellAsync(objection: null);
        }

        _answered[current.ClusterId] = question.Id;

        // An operator who repeats an interrupted command asks a new question, which must not pass by silence.
        async Task<Objection?> OutcomeAsync()
        {
            while (await Task.WhenAny(trial, Task.Delay(QuietMax, stop)) != trial && !stop.IsCancellationRequested)
            {
                if (await record.ReadAsync(stop) is ({ } found, _) && found.Id != question.Id && found.IsLike(question))
                {
                    question = found;
                    mayObject |= await TellAsync(new Objection(silo, Problem: null));
                }
            }

            return await trial;
        }

        async Task<bool> TellAsync(Objection? objection)
        {
            var isOpen = false;
            await record.UpdateAsync(
                found => (isOpen = found?.Id == question.Id) ? found!.With(silo, objection) : null, stop);
            return isOpen;
        }
    }

    [LoggerMessage(2068, LogLevel.Warning, "This silo has objected to a change of the replicas, because it {Problem}")]
    private partial void LogObjection(string problem);
}
