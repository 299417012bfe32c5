using System.Security.Cryptography;
using System.Transactions;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;
using Orleans.Transactions.Abstractions;

namespace Store;

[GenerateSerializer]
public sealed class Sheet
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];

    [Id(1)]
    public byte[] Attachment { get; set; } = [];
}

/// <summary>The keys begin with the kind, because Orleans' ADO.NET storage does not tell grain types apart.</summary>
public interface IKeeper : IGrainWithStringKey
{
    /// <summary>Returns the numbers that the storage has for this grain.</summary>
    Task<int[]> AuditAsync();
}

public interface IWorkerGrain : IKeeper;

public interface IFolderGrain : IKeeper
{
    Task AddAsync(int number, int bytes, bool leaves);

    Task AddInScopeAsync(int number, bool completes);
}

public interface IDraftGrain : IKeeper
{
    /// <summary>Returns the silo that holds the change.</summary>
    Task<int> EditAsync(int number, int bytes, bool leaves);
}

public interface IAccountGrain : IKeeper
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task BookAsync(int number, IAccountGrain? other);

    [Transaction(TransactionOption.Create)]
    Task<int[]> ReadAsync();
}

public interface IRemindedGrain : IKeeper
{
    Task SetAsync(int number, DateTimeOffset due);
}

public interface IJobGrain : IWorkerGrain
{
    Task RunAsync(int number);
}

public interface IShipmentGrain : IWorkerGrain;

public abstract class Keeper : Grain<Sheet>, IKeeper
{
    private bool _hasWritten;

    protected Site Site => ServiceProvider.GetRequiredService<Site>();

    public virtual async Task<int[]> AuditAsync()
    {
        await (_hasWritten ? ReadStateAsync() : Task.CompletedTask);
        return [.. State.Numbers];
    }

    protected Task StoreAsync(int number)
    {
        _hasWritten = true;
        State.Numbers.Add(number);
        return WriteStateAsync();
    }
}

public sealed class FolderGrain : Keeper, IFolderGrain
{
    public async Task AddAsync(int number, int bytes, bool leaves)
    {
        State.Attachment = RandomNumberGenerator.GetBytes(bytes);
        await StoreAsync(number);
        if (leaves)
        {
            DeactivateOnIdle();
        }
    }

    public async Task AddInScopeAsync(int number, bool completes)
    {
        DeactivateOnIdle();
        using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
        await StoreAsync(number);
        if (completes)
        {
            scope.Complete();
        }
    }
}

/// <summary>Keeps its change in memory until it deactivates.</summary>
public abstract class LateWriter : Keeper, IDraftGrain
{
    private bool _isChanged;

    public virtual Task<int> EditAsync(int number, int bytes, bool leaves)
    {
        (State.Numbers, State.Attachment, _isChanged) = ([number], RandomNumberGenerator.GetBytes(bytes), true);
        if (leaves)
        {
            DeactivateOnIdle();
        }

        return Task.FromResult(Site.Silo);
    }

    public override Task<int[]> AuditAsync()
    {
        DeactivateOnIdle();
        return _isChanged ? Task.FromResult<int[]>([]) : base.AuditAsync();
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _isChanged ? WriteStateAsync() : Task.CompletedTask;
}

public sealed class DraftGrain : LateWriter;

[PreferLocalPlacement]
public sealed class PictureGrain : LateWriter;

/// <summary>Each tick waits for a slow service. Ticks do not interleave, so the grain is never idle.</summary>
[PreferLocalPlacement]
public sealed class PollerGrain : LateWriter
{
    public PollerGrain([TransactionalState("polled")] ITransactionalState<Sheet> polled)
    {
    }

    public override Task<int> EditAsync(int number, int bytes, bool leaves)
    {
        for (var timer = 0; timer < 2; timer++)
        {
            this.RegisterGrainTimer(() => Task.Delay(600), TimeSpan.Zero, TimeSpan.FromMilliseconds(500));
        }

        return base.EditAsync(number, bytes, leaves);
    }
}

[Reentrant]
public sealed class AccountGrain([TransactionalState("account")] ITransactionalState<Sheet> account)
    : Grain, IAccountGrain
{
    private bool _hasBooked;

    public async Task BookAsync(int number, IAccountGrain? other)
    {
        await account.PerformUpdate(sheet => sheet.Numbers.Add(number));
        _hasBooked = true;
        await (other?.BookAsync(number, other: null) ?? Task.CompletedTask);
    }

    public Task<int[]> ReadAsync() => account.PerformRead(sheet => sheet.Numbers.ToArray());

    /// <summary>Only an activation that has booked nothing shows what is stored.</summary>
    public Task<int[]> AuditAsync()
    {
        if (!_hasBooked)
        {
            return this.AsReference<IAccountGrain>().ReadAsync();
        }

        DeactivateOnIdle();
        return Task.FromResult<int[]>([]);
    }
}

/// <summary>A reminder is not lost while it is registered: Orleans may skip a tick when its silos change.</summary>
public abstract class Reminded : Keeper, IRemindedGrain, IRemindable
{
    private static readonly TimeSpan Period = Answer.ReminderPeriod;

    public Task SetAsync(int number, DateTimeOffset due) => this.RegisterOrUpdateReminder(
        $"{number}", TimeSpan.FromSeconds(Math.Max(2, (due - DateTimeOffset.UtcNow).TotalSeconds)), Period);

    public override async Task<int[]> AuditAsync() =>
        [.. await base.AuditAsync(), .. (await this.GetReminders()).Select(one => int.Parse(one.ReminderName))];

    public abstract Task ReceiveReminder(string reminderName, TickStatus status);
}

public sealed class ReminderGrain : Reminded
{
    public override async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        await StoreAsync(int.Parse(reminderName));
        await this.UnregisterReminder((await this.GetReminder(reminderName))!);
        DeactivateOnIdle();
    }
}

public sealed class AlarmGrain : Reminded
{
    public override Task ReceiveReminder(string reminderName, TickStatus status)
    {
        Site.Ring(int.Parse(reminderName));
        return Task.CompletedTask;
    }
}

public sealed class JobGrain : Keeper, IJobGrain
{
    public Task RunAsync(int number) => StoreAsync(number);
}

[ImplicitStreamSubscription(Namespace)]
public sealed class ShipmentGrain : Keeper, IShipmentGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "shipments";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Sheet>().ResumeAsync(async (sheet, _) =>
        {
            if (Site.IsCarrierSlow && sheet.Attachment.Length > 0)
            {
                await Task.Delay(TimeSpan.FromSeconds(5));
            }

            await StoreAsync(sheet.Numbers[0]);
        });
}
