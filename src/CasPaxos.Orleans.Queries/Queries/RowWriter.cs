using CasPaxos.Orleans.Following;
using CasPaxos.Registers.Acceptors;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace CasPaxos.Orleans.Queries;

/// <summary>Deletes and adds the rows of registers, in the open transaction of a session.</summary>
internal sealed class RowWriter(DbContext context, SqlSession sql, IEnumerable<Type> rowTypes)
{
    public const string KeyColumn = "caspaxos_key";

    private const int RowsMax = 2000;

    private readonly List<(string Statement, CascadeGuard Guard)> _deletions =
    [
        .. from root in rowTypes.Select(type => context.Model.FindEntityType(type)!.GetRootType()).Distinct()
           let table = context.GetService<ISqlGenerationHelper>()
               .DelimitIdentifier(root.GetTableName()!, root.GetSchema())
           select ($"DELETE FROM {table} WHERE {KeyColumn}", new CascadeGuard(context, root)),
    ];

    private readonly GeneratedValues _values = new(context, sql);
    private (int Rows, long Bytes) _unsaved;

    /// <summary>Says why a model cannot hold the rows; null if it can.</summary>
    public static string? FindProblem(DbContext context, IEnumerable<Type> rowTypes) =>
        rowTypes.Select(type => FindProblem(context, type)).FirstOrDefault(static problem => problem is not null);

    /// <summary>
    /// Deletes the rows of registers that no ledger has. A table has such rows if grains were deleted while a version
    /// did not map it. Only for PostgreSQL.
    /// </summary>
    public async Task DeleteOrphansAsync(string schema, CancellationToken stop)
    {
        foreach (var (deletion, guard) in _deletions)
        {
            await using var command = sql.CreateCommand($"""
                {deletion} IS NOT NULL AND NOT EXISTS (SELECT FROM {schema}{SqlLedger.Keys} k
                WHERE k.follower = ANY (ARRAY(SELECT h.name FROM {schema}{SqlLedger.Heads} h))
                  AND k.key = convert_to({KeyColumn}, 'UTF8') OFFSET 0)
                """);
            command.CommandTimeout = 0; // It reads the whole table.
            await command.ExecuteNonQueryAsync(stop);
            await guard.CheckAsync(sql, stop);
        }
    }

    /// <summary>Forgets the rows of a step that was rolled back.</summary>
    public void Reset()
    {
        context.ChangeTracker.Clear();
        _values.Reset();
        _unsaved = default;
    }

    public async Task DeleteAsync(IEnumerable<RegisterKey> keys, CancellationToken stop)
    {
        await SaveAsync(stop);
        string[] texts = [.. keys.Select(static key => key.Text)];
        foreach (var (deletion, guard) in _deletions)
        {
            await sql.ForKeysAsync(deletion, [], texts, static _ => 0, stop);
            await guard.CheckAsync(sql, stop);
        }
    }

    /// <param name="key">The register that the rows were made from.</param>
    /// <param name="rows">The rows.</param>
    /// <param name="bytes">The size of their source. It limits how much waits in memory.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task AddAsync(RegisterKey key, IEnumerable<object> rows, int bytes, CancellationToken stop)
    {
        foreach (var row in rows)
        {
            (await _values.AddAsync(row, stop)).Property(KeyColumn).CurrentValue = key.Text;
            _unsaved.Rows++;
        }

        _unsaved.Bytes += bytes;
        if (_unsaved is not { Rows: < RowsMax, Bytes: < ScanRequest.ValueBytesMax })
        {
            await SaveAsync(stop);
        }
    }

    public async Task SaveAsync(CancellationToken stop)
    {
        if (_unsaved.Rows > 0)
        {
            await using var borrowed = await context.Database.UseTransactionAsync(sql.Transaction, stop);
            await new SingleAttempt(context).ExecuteAsync(
                token => context.SaveChangesAsync(acceptAllChangesOnSuccess: false, token), stop);
        }

        Reset();
    }

    private static string? FindProblem(DbContext context, Type type)
    {
        var entity = context.Model.FindEntityType(type)?.GetRootType();
        if (entity?.FindProperty(KeyColumn) is null)
        {
            return $"Call modelBuilder.AddCasPaxos(typeof({(entity?.ClrType ?? type).Name})) in OnModelCreating of " +
                $"{context.GetType().Name}.";
        }

        if (entity.FindPrimaryKey() is null || entity.GetTableName() is null || entity.GetMappingStrategy() == "TPC")
        {
            return $"{type.Name} needs a primary key, and one table for all its rows.";
        }

        // A deletion would cascade into other rows. An entity behind a navigation would be added, and never deleted.
        var link = entity.GetDerivedTypesInclusive()
            .SelectMany(one => one.GetReferencingForeignKeys().Concat(one.GetNavigations().Select(to => to.ForeignKey)))
            .FirstOrDefault(static key => !key.IsOwnership && !key.IsBaseLinking());
        return link is null ? null
            : $"{link.DeclaringEntityType.ShortName()} has a foreign key to {link.PrincipalEntityType.ShortName()}, " +
              $"but each change deletes a {type.Name} and adds it again. Join them in your queries, or use OwnsMany.";
    }

    /// <summary>
    /// Suspends <c>EnableRetryOnFailure</c>, which would refuse our transaction. The pass is repeated.
    /// </summary>
    private sealed class SingleAttempt(DbContext context) : ExecutionStrategy(context, maxRetryCount: 0, TimeSpan.Zero)
    {
        protected override bool ShouldRetryOn(Exception exception) => false;
    }
}
