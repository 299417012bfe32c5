using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Simulation.Clients;

/// <summary>
/// Clients with random limits, tiny ones too, compete for a few registers while the network, the stores and their own
/// processes fail. When the faults have ended, every register must work again.
/// </summary>
internal sealed class Contention
{
    private const double FaultSeconds = 12;

    /// <summary>The longest time of one fault.</summary>
    private const double FaultMax = 7;

    private readonly ClientWorld _world;
    private readonly SimulationRandom _random;
    private readonly ModelledStore[] _stores;
    private readonly RegisterClientOptions _options;
    private readonly RegisterKey[] _keys;
    private readonly JudgedClient[] _clients;
    private readonly List<JudgedClient> _callers = []; // The client of each caller that has not ended.
    private int _values;
    private int _starts;

    public Contention(ClientWorld world)
    {
        (_world, _random) = (world, world.Random);
        _stores = [.. Enumerable.Range(0, _random.Pick(1, 3, 3, 3, 5)).Select(slot => new ModelledStore(
            world,
            slot,
            new(_random.Pick(0.001, 0.001, 0.02, 0.15), _random.Pick(0.001, 0.03), _random.Pick(0, 0.005))
            {
                ColdRead = _random.Pick(0, 0, 0.02),
                Jitter = 0.5,
            }))];
        _options = JudgedClient.OptionsFor(_random.Pick(64 << 10, 1 << 20, 8L << 30), _random.Chance(0.5)) with
        {
            AttemptsMax = _random.Pick(1, 3, 1024),
            QueueMax = _random.Pick(2, 4096, 4096),
            BatchMax = _random.Pick(1, 4, 256),
            BatchBytesMax = _random.Pick(100, 4 << 20),
            BatchesUnderWay = _random.Pick(1, 1, 4),
            ProposersMax = _random.Pick(1, 4, 10_000),
            ProposerBytesMax = _random.Pick(1, 10_000, 1 << 28),
            ProposerIdleMax = TimeSpan.FromSeconds(_random.Pick(1, 10)),
            Proposer = new() { CombineMax = _random.Pick(1, 2, 64), QueueMax = _random.Pick(2, 65_536) },
        };
        _keys = [.. Enumerable.Range(0, _random.Between(2, 12))
            .Select(static number => new RegisterKey($"{(number == 5 ? SessionKeys.Prefix : "register/")}{number}"))];
        _clients = new JudgedClient[_random.Between(1, 3)];
    }

    public static void Play(ClientWorld world)
    {
        var contention = new Contention(world);
        world.Note("note", $"{contention}");
        world.Play(contention.RunAsync);
        world.CheckHistory();
    }

    public override string ToString() =>
        $"Contention: {_clients.Length} clients, {_keys.Length} registers, {_stores.Length} replicas, " +
        $"{_options.Memory.TotalBytes} bytes of memory, {_options}";

    public async Task RunAsync()
    {
        for (var place = 0; place < _clients.Length; place++)
        {
            StartClient(place);
        }

        var rate = _random.Pick(0, 0.02, 0.2);
        Array.ForEach(_stores, store => store.FaultRate = rate);
        for (var faults = _random.Between(0, 8); faults > 0; faults--)
        {
            _world.After(FaultSeconds * _random.NextDouble(), InjectFault);
        }

        await _world.SleepAsync(FaultSeconds);
        Array.ForEach(_stores, static store => (store.FaultRate, store.AnswerDelay) = (0, 0));
        await _world.SleepAsync(2 * FaultMax);
        while (_callers.Exists(static client => !client.Process.IsDead))
        {
            await _world.SleepAsync(1);
        }

        foreach (var client in _clients)
        {
            await client.Process.RunAsync(() => CheckProgressAsync(client));
        }

        await Task.WhenAll(_clients.Select(static client => client.CheckLeftoversAsync()));
    }

    private void StartClient(int place)
    {
        var client = _clients[place] =
            new JudgedClient(_world, $"client {_starts++}", _stores, _options, skew: _random.Pick(0, 0, -30, 2));
        for (var callers = _random.Between(1, 8); callers > 0; callers--)
        {
            _callers.Add(client);
            _world.Start(client.Process, () => CallAsync(client));
        }
    }

    private void InjectFault()
    {
        var (store, place) = (_random.Pick<ModelledStore>(_stores), _random.Next(_clients.Length));
        var (client, seconds) = (_clients[place], FaultMax * Math.Pow(_random.NextDouble(), 2));
        (string Text, Action Cause) fault = _random.Next(6) switch
        {
            0 => ($"{store.Name} is down for {seconds:0.##} s", () => store.Crash(seconds)),
            1 => ($"The disk of {store.Name} stalls for {seconds / 2:0.##} s", () => store.Stall(seconds / 2)),
            2 => ($"{store.Name} answers {seconds / 4:0.##} s late", () => store.AnswerDelay = seconds / 4),
            3 => ($"{client.Name} pauses for {seconds:0.##} s", () => client.Process.Pause(seconds)),
            4 => ($"The threads of {client.Name} lag for {seconds:0.##} s", () => client.Process.Lag(0.6, seconds)),
            _ => ($"{client.Name} crashes", Restart),
        };
        _world.Note("fault", $"{fault.Text}.");
        fault.Cause();

        void Restart()
        {
            client.Process.IsDead = true;
            StartClient(place);
        }
    }

    private async Task CallAsync(JudgedClient client)
    {
        var (seen, pause) = (new ETag[_keys.Length], _random.Pick(0.3, 1));
        while (_world.Now < FaultSeconds)
        {
            var number = _random.Next(_keys.Length);
            var change = DrawChange(number, seen[number]);
            var operation = RegisterClient.NewOperation(change) with
            {
                IsSoleWriter = _random.Chance(0.2),
                IsActivation = change is Change.SealedRead,
            };
            var timeout = _random.Pick(Deadline.PatientArgument, TimeSpan.FromSeconds(0.3), TimeSpan.FromSeconds(5));
            using var cancellation = new CancellationTokenSource(
                TimeSpan.FromMilliseconds(_random.Chance(0.05) ? _random.Between(1, 100) : -1), client.Process.Clock);
            var outcome =
                await client.ExecuteAsync(_keys[number], operation, timeout, _random.Pick(0, 3, 3), cancellation.Token);
            if (((outcome as Outcome.Applied)?.Current ?? (outcome as Outcome.Refused)?.Current) is { } current)
            {
                seen[number] = current.ETag;
            }

            await _world.SleepAsync(pause * _random.NextDouble());
        }

        _callers.Remove(client);
    }

    /// <summary>Each value is unique, so the checker can tell the writers apart.</summary>
    private Change DrawChange(int register, ETag seen)
    {
        var value = Encoding.ASCII.GetBytes($"v{_values++};");
        return _random.Next(10) switch
        {
            0 or 1 => new Change.Read(),
            2 => new Change.SealedRead(),
            _ when register % 4 == 3 => new Change.Increment(1 + _random.Next(1_000_000)),
            3 => new Change.Put(Encoding.ASCII.GetBytes($"v{_values++};".PadRight(_random.Pick(0, 0, 5000), '.'))),
            4 => new Change.Create(value),
            5 => new Change.Delete(seen.IsAbsent || _random.Chance(0.5) ? null : seen),
            6 => new Change.Append(value),
            _ => new Change.CompareAndSwap(seen, value),
        };
    }

    private async Task CheckProgressAsync(JudgedClient client)
    {
        foreach (var key in _keys)
        {
            var put = RegisterClient.NewOperation(new Change.Put(Encoding.ASCII.GetBytes($"v{_values++};")));
            foreach (var operation in new[] { RegisterClient.NewOperation(new Change.Read()), put })
            {
                var outcome = await client.ExecuteAsync(key, operation, TimeSpan.FromSeconds(3));
                if (outcome is not Outcome.Applied)
                {
                    _world.Violate($"after the faults have ended, a call of {client.Name} is {outcome}", key.Text);
                }
            }
        }
    }
}
