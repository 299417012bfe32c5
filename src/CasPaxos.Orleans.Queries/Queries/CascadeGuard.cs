using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Following;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace CasPaxos.Orleans.Queries;

/// <summary>
/// Finds foreign keys through which the deletion of a mapped row would change the user's own rows. It asks PostgreSQL,
/// because anybody can add such a key at any time, without the model.
/// </summary>
internal sealed class CascadeGuard(DbContext context, IEntityType root)
{
    private const string Query = """
        SELECT conname::text, conrelid::regclass::text, confrelid::regclass::text FROM pg_constraint
        WHERE confdeltype IN ('c', 'n', 'd') AND conparentid = 0
          AND confrelid = ANY (@p0::regclass[]) AND conrelid <> ALL ((@p0::regclass[])[2:])
        LIMIT 1
        """;

    /// <summary>The mapped table, and then those with further parts of its rows.</summary>
    private readonly string[] _tables =
    [
        .. WithParts(root).SelectMany(static entity => entity.GetTableMappings())
            .Select(static mapping => (mapping.Table.Name, mapping.Table.Schema))
            .Prepend((Name: root.GetTableName()!, Schema: root.GetSchema())).Distinct()
            .Select(table => context.GetService<ISqlGenerationHelper>().DelimitIdentifier(table.Name, table.Schema)),
    ];

    /// <summary>Call it after the deletion, whose locks keep new keys out until the transaction ends.</summary>
    /// <exception cref="AdminException">There is such a key, so the transaction must be rolled back.</exception>
    public async Task CheckAsync(SqlSession sql, CancellationToken stop)
    {
        if (sql.IsPostgres
            && await sql.QueryAsync(Query, [_tables], static row => (row[0], row[1], row[2]), stop)
                is [var (key, table, mapped)])
        {
            throw AdminException.Refuse(
                $"The foreign key {key} would delete or change rows of {table}, because each change of a grain " +
                $"replaces its rows in {mapped}. Drop this key, and the projection catches up.");
        }
    }

    private static IEnumerable<IEntityType> WithParts(IEntityType entity) =>
        entity.GetDerivedTypesInclusive().SelectMany(static one => one.GetDeclaredReferencingForeignKeys()
            .Where(static key => key.IsOwnership)
            .SelectMany(static key => WithParts(key.DeclaringEntityType)).Prepend(one));
}
