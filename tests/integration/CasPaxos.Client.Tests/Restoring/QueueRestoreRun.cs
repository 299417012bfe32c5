using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Restoring;

/// <summary>
/// One seed. Silos have created empty queues, and publish to some of them, while a restore writes those of a file and
/// deletes the others. The restore is repeated while messages are lost or late.
/// </summary>
internal sealed class QueueRestoreRun
{
    private const byte OfFile = 1;
    private const byte OfSilo = 2;
    private const int Queues = 4;

    private static readonly ProviderName Provider = new("shop", "events");

    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly Process _client;
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _file = [];
    private readonly HashSet<string> _acknowledged = [];
    private int _repeats;

    private QueueRestoreRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random);
        _client = new Process(_events, _store, _random);
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Published, int Repeats) Run(long seed)
    {
        var run = new QueueRestoreRun(seed);
        return (run._client.Threads.Play(run.RunAsync), run._acknowledged.Count, run._repeats);
    }

    private static RegisterKey KeyOf(string log) => new(ReservedKeys.Logs + log);

    private async Task<string?> RunAsync()
    {
        var queues = Enumerable.Range(0, Queues).Select(static number => new QueueName(Provider, number).Log).ToList();
        var foreign = new QueueName(Provider with { Name = "other" }, 0).Log;
        await MakeFileAsync(queues.Take(_random.Between(1, Queues)));
        await Task.WhenAll(queues.Append(foreign).Select(queue => _client.OpenLog(queue).CreateAsync()));

        _store.Faults = _random.Pick([0, 0.02, 0.1]);
        var used = queues.FindAll(_ => _random.Chance(0.5));
        await Task.WhenAll(used.Select(PublishAsync).Append(RestoreAsync()));
        _store.Faults = 0;
        await Task.Delay(TimeSpan.FromSeconds(5), _client.Time); // Late requests arrive.

        foreach (var queue in queues)
        {
            var exists = _store.Registers.ContainsKey(KeyOf(queue));
            var entries = exists ? (await _client.OpenLog(queue).ReadPageAsync(0)).Entries.ToList() : [];
            if (_acknowledged.Contains(queue) && !entries.Exists(static entry => entry.Data.Span[0] == OfSilo))
            {
                return $"the acknowledged event of '{queue}' is lost";
            }

            if (!used.Contains(queue) && (_file.ContainsKey(queue) ? entries is not [{ Data.Span: [OfFile] }] : exists))
            {
                return $"the unused queue '{queue}' is not as in the file";
            }
        }

        return _store.Registers.ContainsKey(KeyOf(foreign)) ? null : "the queue of another provider is gone";
    }

    /// <summary>The parts stay in the store, as if the restore had written them already.</summary>
    private async Task MakeFileAsync(IEnumerable<string> queues)
    {
        foreach (var queue in queues)
        {
            await _client.OpenLog(queue).AppendAsync(new LogBatch(new[] { OfFile }));
            await Task.Delay(TimeSpan.FromSeconds(1), _client.Time);
            _store.Registers.Remove(KeyOf(queue), out var root);
            _file[queue] = root.Payload;
        }
    }

    private async Task PublishAsync(string queue)
    {
        await _client.PauseAsync(0.15);
        try
        {
            await _client.OpenLog(queue).AppendAsync(new LogBatch(new[] { OfSilo }));
            _acknowledged.Add(queue);
        }
        catch (Exception failure) when (failure is TimeoutException or LogException)
        {
            // The event may or may not be stored.
        }
    }

    private async Task RestoreAsync()
    {
        var silos = new SiloWrites();
        var options = new ImportOptions("a test", []) { IsRestore = true, AcceptLoss = true, Silos = silos };
        var import = new RegisterImport(_client, options, isOwn: false, new LogSurvey(), _random.NextGuid);
        for (; ; _repeats++)
        {
            try
            {
                await Task.WhenAll(_file.Select(one => import.WriteAsync(new(KeyOf(one.Key), one.Value), default)));
                await new SurplusPlaceholders(_client, silos)
                    .DeleteAsync([.. _file.Keys.Select(static queue => KeyOf(queue).Text)], default);
                return;
            }
            catch (TimeoutException)
            {
                _store.Faults *= 0.8;
            }
        }
    }
}
