using System.Reflection;
using Bank.Messaging;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Logs;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Core;
using Orleans.Timers;

namespace CasPaxos.Orleans.Journals.Tests.Outboxes;

/// <summary>The state of a simulated grain. Each change has a unique number, and sends it as a letter.</summary>
internal sealed record Books(List<int> Changes, List<int> Effects, SentLetters<int> Outbox, SeenLetters Inbox)
{
    public Books Copy() => new(
        [.. Changes],
        [.. Effects],
        new() { Waiting = [.. Outbox.Waiting], Dead = [.. Outbox.Dead] },
        new() { Seen = [.. Inbox.Seen], Floor = Inbox.Floor });
}

/// <summary>
/// One activation with the sample's outbox and inbox, and what they need of Orleans. After it was asked to deactivate,
/// it still runs the calls that wait, which is more than Orleans does.
/// </summary>
internal sealed class SimulatedActivation : IGrainBase, IServiceProvider, ITimerRegistry
{
    private const int IdsMax = 2;

    private readonly OutboxRun _world;
    private readonly int _grain;
    private readonly TimeProvider _clock;
    private readonly Books _books;
    private long _etag;
    private Task _turns;

    public SimulatedActivation(OutboxRun world, int grain, SimulatedProcess process, TimeSpan clockError)
    {
        (_world, _grain, Process, _clock) = (world, grain, process, new WallClock(process, clockError.Ticks));
        (_etag, _books) = world.Read(grain);
        GrainContext = StandIn.For<IGrainContext>((member, _) => member switch
        {
            "get_GrainId" => GrainId.Create("books", $"{grain}"),
            "get_ActivationServices" => this,
            _ => Deactivate(),
        });
        var guard = new StateGuard(this, StandIn.For<IStorage>((_, _) => WriteAsync()));
        Outbox = new(guard, () => _books.Outbox, letter => world.SendAsync(1 - grain, letter));
        Inbox = new(guard, () => _books.Inbox, IdsMax);
        _turns = Activated = process.Start(Outbox.ActivateAsync);
    }

    public IGrainContext GrainContext { get; }

    public SimulatedProcess Process { get; }

    public Task Activated { get; }

    public bool IsLeaving { get; private set; }

    private Outbox<int> Outbox { get; }

    private Inbox Inbox { get; }

    public void Commit(int change) => Call(() => Outbox.CommitAsync(() => _books.Changes.Add(change), change));

    public void Tick() => Call(Outbox.TickAsync);

    public void Receive(Letter<int> letter, bool accepts, Action<Receipt> answer) =>
        Call(async () => answer(await Inbox.OnceIfAsync(letter, () => accepts, () => _books.Effects.Add(letter.Body))));

    public object? GetService(Type serviceType) =>
        serviceType == typeof(TimeProvider) ? _clock
        : serviceType == typeof(ITimerRegistry) ? this
        : serviceType == typeof(IOptions<ReminderOptions>) ? Options.Create(new ReminderOptions())
        : serviceType == typeof(ILogger<Outbox<int>>) ? NullLogger<Outbox<int>>.Instance
        : StandIn.For<IReminderRegistry>((member, arguments) => member switch
        {
            nameof(IReminderRegistry.GetReminder) => _world.RequestAsync(() => _world.FindReminder(_grain)),
            nameof(IReminderRegistry.RegisterOrUpdateReminder) => _world.RequestAsync(() => _world.Register(_grain)),
            _ => (object)_world.RequestAsync(() => _world.Unregister(_grain, (IGrainReminder)arguments[1]!)),
        });

    public IGrainTimer RegisterGrainTimer<TState>(
        IGrainContext grainContext,
        Func<TState, CancellationToken, Task> callback,
        TState state,
        GrainTimerCreationOptions options) => StandIn.For<IGrainTimer>((_, _) =>
        {
            Call(() => callback(state, CancellationToken.None), options.Interleave);
            return null;
        });

    public IDisposable RegisterTimer(
        IGrainContext grainContext, Func<object?, Task> callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        throw new NotSupportedException();

    private void Call(Func<Task> call, bool interleaves = false)
    {
        var before = interleaves ? Task.CompletedTask : _turns;
        var turn = Process.Start(async () =>
        {
            await before.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await Activated;
            await call();
        });
        _turns = interleaves ? _turns : turn;
    }

    private async Task WriteAsync()
    {
        var (etag, books) = (_etag, _books.Copy());
        _etag = await _world.RequestAsync(() => _world.Write(_grain, etag, books));
    }

    private object? Deactivate()
    {
        IsLeaving = true;
        return null;
    }
}

/// <summary>Implements a wide interface of Orleans, of which the sample calls few members.</summary>
#pragma warning disable CA1852 // DispatchProxy derives from it.
internal class StandIn : DispatchProxy
#pragma warning restore CA1852
{
    private Func<string, object?[], object?>? _answer;

    public static T For<T>(Func<string, object?[], object?> answer)
    {
        var made = Create<T, StandIn>();
        ((StandIn)(object)made!)._answer = answer;
        return made;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        _answer!(targetMethod!.Name, args ?? []);
}
