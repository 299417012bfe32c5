using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Timers;

namespace Bank.Messaging;

/// <summary>
/// Stores letters in the same write as a change of a grain's state, and delivers each until its receiver answers.
/// After a crash, a reminder wakes the grain. The grain must not be reentrant.
/// </summary>
/// <param name="guard">Writes the grain's state.</param>
/// <param name="letters">Returns the outbox's part of that state.</param>
/// <param name="deliver">Calls the receiver. It runs beside the grain's calls, so it must not use the state.</param>
public sealed partial class Outbox<T>(
    StateGuard guard, Func<SentLetters<T>> letters, Func<Letter<T>, Task<Receipt>> deliver)
{
    private readonly HashSet<Guid> _underWay = [];
    private readonly Dictionary<Guid, Receipt> _answers = [];
    private IGrainTimer? _storing;
    private bool _isRegistered;

    /// <summary>Each outbox of a grain needs its own.</summary>
    public string ReminderName { get; init; } = "outbox";

    /// <summary>With so many letters, dead ones included, it refuses commits.</summary>
    public int LettersMax { get; init; } = 1000;

    /// <summary>Changes the state in the write that stores an answer, for example for a refund.</summary>
    public Action<Letter<T>, Receipt>? OnAnswer { get; init; }

    private GrainId GrainId => guard.Grain.GrainContext.GrainId;

    private IServiceProvider Services => guard.Grain.GrainContext.ActivationServices;

    private IReminderRegistry Reminders => Services.GetRequiredService<IReminderRegistry>();

    private ILogger Logger => Services.GetRequiredService<ILogger<Outbox<T>>>();

    /// <summary>Call this from <c>OnActivateAsync</c>. An undo can bring letters back without their reminder.</summary>
    public async Task ActivateAsync()
    {
        if (letters().Waiting.Count > 0)
        {
            await RegisterAsync();
            Deliver();
        }
    }

    /// <summary>Stores a change and its letters in one write. Their delivery begins afterwards.</summary>
    /// <exception cref="InvalidOperationException">The outbox is full. Nothing was changed.</exception>
    public async Task CommitAsync(Action change, params T[] bodies)
    {
        if (letters().Waiting.Count + letters().Dead.Count + bodies.Length > LettersMax)
        {
            throw new InvalidOperationException(
                $"The outbox of {GrainId} has no room: {letters().Waiting.Count} letters wait, " +
                $"{letters().Dead.Count} are dead, and it takes {LettersMax}. Try later, or remove dead letters.");
        }

        var now = Services.GetRequiredService<TimeProvider>().GetUtcNow();
        await RegisterAsync();
        await guard.WriteAsync(() =>
        {
            change();
            letters().Waiting.AddRange(bodies.Select(body => new Letter<T>(Guid.NewGuid(), now, body)));
        });
        Deliver();
    }

    /// <summary>Call this from <c>ReceiveReminder</c>. Without letters, it removes the reminder.</summary>
    public async Task TickAsync()
    {
        if (letters().Waiting.Count > 0)
        {
            Deliver();
            return;
        }

        // A duplicate activation that has read earlier fails at its next write. One that reads later registers again,
        // and so makes this handle invalid. Both need this order.
        _isRegistered = false;
        if (await Reminders.GetReminder(GrainId, ReminderName) is { } handle)
        {
            await guard.WriteAsync(() => { });
            await guard.RunAsync(() => Reminders.UnregisterReminder(GrainId, handle));
        }
    }

    /// <summary>Repeats the failed deliveries now, and not only at the next tick.</summary>
    public void Deliver()
    {
        guard.ThrowIfFailed();
        _storing ??= guard.Grain.RegisterGrainTimer(
            StoreAnswersAsync, new GrainTimerCreationOptions(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
        foreach (var letter in letters().Waiting.Where(letter => _underWay.Add(letter.Id)))
        {
            // If a call awaited this, two grains that write to each other would wait for each other.
            _ = DeliverAsync(letter, _storing);
        }
    }

    /// <summary>Registers even if the reminder exists, because another activation may be removing it.</summary>
    private async Task RegisterAsync()
    {
        if (!_isRegistered)
        {
            // Orleans' shortest period is one minute, unless the silo sets another.
            var shortest = Services.GetRequiredService<IOptions<ReminderOptions>>().Value.MinimumReminderPeriod;
            var period = TimeSpan.FromSeconds(Math.Max(1, Math.Ceiling(shortest.TotalSeconds)));
            await guard.RunAsync(() => Reminders.RegisterOrUpdateReminder(GrainId, ReminderName, period, period));
            _isRegistered = true;
        }
    }

    private async Task DeliverAsync(Letter<T> letter, IGrainTimer storing)
    {
        var logger = Logger; // The activation's services may be gone when the answer comes.
        try
        {
            _answers[letter.Id] = await deliver(letter);
            storing.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
        catch (Exception failure)
        {
            _underWay.Remove(letter.Id);
            LogNotDelivered(logger, failure, letter.Id, GrainId);
        }
    }

    /// <summary>A timer takes its turn like a call, so this write overlaps no other.</summary>
    private async Task StoreAnswersAsync()
    {
        var answered = letters().Waiting.Where(letter => _answers.ContainsKey(letter.Id))
            .Select(letter => (Letter: letter, Receipt: _answers[letter.Id])).ToList();
        if (answered.Count == 0)
        {
            return;
        }

        await guard.WriteAsync(() => answered.ForEach(one => Apply(one.Letter, one.Receipt)));
        foreach (var (letter, receipt) in answered)
        {
            _answers.Remove(letter.Id);
            _underWay.Remove(letter.Id);
            if (receipt != Receipt.Applied)
            {
                LogDead(Logger, letter.Id, GrainId, receipt);
            }
        }
    }

    private void Apply(Letter<T> letter, Receipt receipt)
    {
        letters().Waiting.Remove(letter);
        if (receipt != Receipt.Applied)
        {
            letters().Dead.Add(new(letter, receipt));
        }

        OnAnswer?.Invoke(letter, receipt);
    }

    [LoggerMessage(LogLevel.Warning, "Letter {Letter} of {Grain} has got no answer, and will be delivered again.")]
    private static partial void LogNotDelivered(ILogger logger, Exception failure, Guid letter, GrainId grain);

    [LoggerMessage(LogLevel.Warning, "Letter {Letter} of {Grain} is dead. Its receiver has answered {Receipt}.")]
    private static partial void LogDead(ILogger logger, Guid letter, GrainId grain, Receipt receipt);
}
