using CasPaxos.Orleans.Queries;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

public sealed class CreateScriptTests
{
    private const string Text = "a COLLATE \"NOCASE\" NULL";

    [Fact]
    public void Collations_are_spelled_as_in_the_files_of_releases_and_texts_stay()
    {
        SQLitePCL.Batteries_V2.Init();
        using var db = new NoteDb(new DbContextOptionsBuilder<NoteDb>().UseSqlite("Data Source=:memory:").Options);

        var script = CreateScript.Of(db);

        Assert.Contains($"\"Title\" TEXT COLLATE NOCASE NOT NULL DEFAULT '{Text}'", script);
        Assert.Contains("\"Short\" AS (trim(Title)) COLLATE RTRIM", script);
    }

    internal sealed record Note(long Id, string Title, string Short);

    internal sealed class NoteDb(DbContextOptions<NoteDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            var notes = modelBuilder.Entity<Note>();
            notes.Property(row => row.Title).IsRequired().UseCollation("NOCASE").HasDefaultValue(Text);
            notes.Property(row => row.Short).UseCollation("RTRIM").HasComputedColumnSql("trim(Title)");
        }
    }
}
