using CasPaxos.Orleans.Following;
using CasPaxos.Orleans.Queries;
using Microsoft.EntityFrameworkCore.Metadata.Builders;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Prepares a model for a view or a projection of grains.</summary>
public static class CasPaxosModelBuilderExtensions
{
    /// <summary>
    /// Adds the tables <c>caspaxos_followers</c> and <c>caspaxos_keys</c>, and gives each type of rows the indexed
    /// column <c>caspaxos_key</c>, which names the register that a row was made from.
    /// </summary>
    /// <param name="modelBuilder">The model, in <c>OnModelCreating</c>.</param>
    /// <param name="rowTypes">All entities that mappings return.</param>
    public static ModelBuilder AddCasPaxos(this ModelBuilder modelBuilder, params Type[] rowTypes)
    {
        ArgumentNullException.ThrowIfNull(modelBuilder);
        ArgumentNullException.ThrowIfNull(rowTypes);
        foreach (var rows in rowTypes.Select(modelBuilder.Entity))
        {
            AddTexts(rows, isRequired: false, RowWriter.KeyColumn);
            rows.HasIndex(RowWriter.KeyColumn);
        }

        var heads = AddTable(modelBuilder, SqlLedger.Heads);
        AddTexts(heads, isRequired: true, "name", "cluster", "service", "shape", "state", "positions");
        AddColumns<int>(heads, "version");
        AddColumns<long>(heads, "stamp", "build", "layout", "failed");
        heads.HasKey("name");

        var keys = AddTable(modelBuilder, SqlLedger.Keys);
        AddTexts(keys, isRequired: true, "follower", "etag");
        AddTexts(keys, isRequired: false, "failure", "place");
        AddColumns<byte[]>(keys, "key");
        AddColumns<int>(keys, "number");
        AddColumns<long>(keys, "build", "position");
        keys.HasKey("follower", "key");
        keys.HasIndex("follower", "key", "failure").HasDatabaseName($"{SqlLedger.Keys}_failed")
            .HasFilter("failure IS NOT NULL");
        return modelBuilder;
    }

    private static EntityTypeBuilder<Dictionary<string, object>> AddTable(ModelBuilder model, string name) =>
        model.SharedTypeEntity<Dictionary<string, object>>(name).ToTable(name);

    private static void AddColumns<T>(EntityTypeBuilder table, params string[] names) =>
        Array.ForEach(names, name => table.Property<T>(name).HasColumnName(name));

    /// <summary>Names and types are explicit, so that no convention of the application changes them.</summary>
    private static void AddTexts(EntityTypeBuilder table, bool isRequired, params string[] names) => Array.ForEach(
        names, name => table.Property<string>(name).HasColumnName(name).HasColumnType("text").IsRequired(isRequired));
}
