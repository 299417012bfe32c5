using System.Collections.Concurrent;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>A scene in which a script holds steps, and waits for what happens. Silo 1 is of another cluster.</summary>
internal sealed class Story(Bank bank) : Scene(bank)
{
    public const int Green = 1;

    private readonly ConcurrentDictionary<string, Held> _holds = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _happenings = new();
    private readonly ConcurrentDictionary<string, int> _counts = new();
    private readonly ConcurrentDictionary<string, Task> _losses = new();

    /// <summary>Runs a script, activates all accounts again, and returns what has become of each transfer.</summary>
    public async Task<string> RunAsync(Func<Story, Task> script)
    {
        await script(this);
        Assert.Empty(_holds.Keys);
        await Task.WhenAll(Accounts.Select(char.ToLowerInvariant).Distinct().Select(ReactivateAsync));
        return string.Join(", ", (await JudgeAsync()).Select(static one => one.Told == Told.InDoubt
            ? $"{one.Number} in doubt and {(one.IsApplied ? "applied" : "not applied")}"
            : $"{one.Number} {one.Told.ToString().ToLowerInvariant()}"));
    }

    /// <summary>Holds the next such step until it is opened.</summary>
    public Held Hold(string step) => _holds[step] = new(this, step);

    /// <summary>Fails the next such step.</summary>
    public Held Fail(string step)
    {
        var held = Hold(step);
        held.Fail();
        return held;
    }

    /// <summary>Fails every such step until a task has ended.</summary>
    public void LoseUntil(Task end, params string[] steps) => Array.ForEach(steps, step => _losses[step] = end);

    /// <summary>Waits until these things have happened at least once.</summary>
    public Task SeenAsync(params string[] happenings) =>
        Task.WhenAll(happenings.Select(one => LimitAsync(_happenings.GetOrAdd(one, NewSignal).Task, one)));

    /// <summary>Waits until this happens again.</summary>
    public Task NextAsync(string happening)
    {
        _happenings.TryRemove(happening, out _);
        return SeenAsync(happening);
    }

    public int Count(string happening) => _counts.GetValueOrDefault(happening);

    public async Task ReactivateAsync(char account)
    {
        await AnswerAsync(Grain(account).DeactivateAsync(), account);
        await AnswerAsync(Grain(account).ActivateAsync(), account);
    }

    public Task AnswerAsync(Task call, char account) => LimitAsync(call, $"{Hangs} from account {account}");

    public override Task<bool> PassAsync(string step) =>
        _holds.TryRemove(step, out var held)
            ? held.PassAsync()
            : Task.FromResult(_losses.GetValueOrDefault(step)?.IsCompleted ?? true);

    public override void Notice(string happening)
    {
        var count = _counts.AddOrUpdate(happening, 1, static (_, before) => before + 1);
        _happenings.GetOrAdd($"{happening}, {count} times", NewSignal).TrySetResult();
        _happenings.GetOrAdd(happening, NewSignal).TrySetResult();
    }

    private static TaskCompletionSource NewSignal(string happening) =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task LimitAsync(Task task, string what)
    {
        try
        {
            await task.WaitAsync(Bank.Patience);
        }
        catch (TimeoutException)
        {
            throw new InvalidOperationException($"{what}: the story has waited in vain.");
        }
    }

    /// <summary>A step that waits for the script.</summary>
    internal sealed class Held(Story story, string step)
    {
        private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource<bool> _works = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task ReachedAsync() => story.LimitAsync(_reached.Task, step);

        public void Open() => _works.SetResult(true);

        public void Fail() => _works.SetResult(false);

        public Task<bool> PassAsync()
        {
            _reached.SetResult();
            return _works.Task;
        }
    }
}
