using CasPaxos.Following;
using CasPaxos.Registers.Following;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Queries;

/// <summary>Tables in a SQLite file of this silo. The file is only a cache, so a damaged one is built again.</summary>
internal sealed partial class GrainView<TContext>(QueryDefinition definition, IServiceProvider services)
    : QueryJob(definition, services), IGrainView<TContext>
    where TContext : DbContext
{
    private static readonly TimeSpan TruncationInterval = TimeSpan.FromMinutes(1);

    private volatile ViewFile<TContext>? _file;
    private long _truncatedAt = TimeProvider.System.GetTimestamp();

    protected override TimeSpan Patience => TimeSpan.Zero;

    private ViewFolder Folder => field ??= Services.GetRequiredService<ViewFolder>();

    public async Task<TContext> OpenAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            if (_file is { IsBuilt: true, Damage: null } file)
            {
                return file.CreateReader();
            }

            await CatchUpAsync(cancellationToken);
        }
    }

    public async Task<int> CatchUpAsync(CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Stopped);
        either.Token.ThrowIfCancellationRequested();
        await Loop.CatchUpAsync(either.Token);
        return int.CreateSaturating(FailedKeys);
    }

    public override void Dispose()
    {
        base.Dispose();
        Interlocked.Exchange(ref _file, null)?.CloseReaders();
    }

    protected override DbContext CreateModel() => ViewFile<TContext>.CreateModel(Services) ?? throw Definition.Refuse(
        $"Give {typeof(TContext).Name} a public constructor that takes DbContextOptions<{typeof(TContext).Name}>.");

    protected override DbContext CreateWriter(TargetDefinition source)
    {
        if (_file is null)
        {
            using var model = CreateModel();
            var schema = new ViewSchema(source, CreateScript.Of(model));
            _file = new(Folder.ChooseFile(Definition, schema), schema, Services);
        }

        return _file.CreateWriter();
    }

    protected override async Task<PassResult?> PassAsync(CancellationToken stop)
    {
        try
        {
            await MaintainAsync(stop);
            var result = await base.PassAsync(stop);
            if (result?.Complete is not null)
            {
                _file?.IsBuilt = true;
            }

            return result;
        }
        catch (Exception failure)
        {
            _file?.Notice(failure);
            throw;
        }
    }

    private async Task MaintainAsync(CancellationToken stop)
    {
        if (_file is { Damage: { } damage } damaged)
        {
            LogRebuilds(Logger, damage, Definition.Name);
            await Target.DisposeAsync();
            damaged.CloseReaders();
            Folder.Delete(Definition);
            _file = null;
        }

        // A full disk may be the doing of this log, or of a former file, which the first connection deletes.
        var shortage = Folder.FindShortage();
        if (shortage is not null || TimeProvider.System.GetElapsedTime(_truncatedAt) >= TruncationInterval)
        {
            // The log still has the rows that were deleted (rule Q11). A long query puts this off.
            var isBusy = await Target.UseAsync(
                ledger => ledger.Sql.QueryAsync("PRAGMA wal_checkpoint(TRUNCATE)", [], row => row.GetBoolean(0), stop),
                stop);
            if (isBusy is [false])
            {
                _truncatedAt = TimeProvider.System.GetTimestamp();
            }
        }

        if (shortage is not null)
        {
            throw new IOException(shortage);
        }
    }

    [LoggerMessage(5201, LogLevel.Warning, "The file of the view {Name} is damaged, so the view is built again.")]
    private static partial void LogRebuilds(ILogger logger, Exception damage, string name);
}
