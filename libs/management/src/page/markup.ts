/**
 * The static HTML of the page. Every dynamic part has an id, and is filled by the script without writing
 * HTML.
 */
export const MARKUP = `
<a class="skip" href="#main">Skip to content</a>
<header>
  <div class="title">
    <h1><span id="cluster-name">Cluster</span></h1>
    <p>seen from <strong id="self-name">…</strong></p>
  </div>
  <p id="connection" role="status" data-live="false">connecting…</p>
</header>
<nav aria-label="Parts of this page">
  <a href="#load">Load</a> <a href="#picture">Picture</a> <a href="#nodes">Nodes</a> <a href="#jobs" id="jobs-link" hidden>Jobs</a>
  <a href="#store">Store</a>
  <a href="#groups">Groups</a> <a href="#locks">Locks</a> <a href="#partitions">Partitions</a> <a href="#events">Events</a>
</nav>
<main id="main" tabindex="-1">
  <section id="overview" tabindex="-1" aria-label="Overview" data-state="red">
    <div class="card state-card">
      <h2>State</h2>
      <p class="big"><span id="state-sign" class="sign" aria-hidden="true">…</span> <span id="state">…</span></p>
      <p id="state-words"></p>
      <p id="state-since" class="small"></p>
    </div>
    <div class="card leader-card">
      <h2>Leader</h2>
      <p class="big name" id="leader">…</p>
      <p id="leader-words" class="small"></p>
      <button type="button" id="step-down" hidden>Step down…</button>
    </div>
    <div class="card">
      <h2>Nodes up</h2>
      <p class="big" id="size">…</p>
      <p id="size-words" class="small"></p>
      <p id="voter-words" class="small"></p>
      <button type="button" id="recover" class="danger" hidden>Recover…</button>
    </div>
    <div class="card">
      <h2>Store</h2>
      <p class="big" id="store-size">…</p>
      <p id="store-words" class="small"></p>
    </div>
  </section>
  <ul id="findings" aria-label="What is wrong"></ul>
  <section id="timeline" tabindex="-1" class="card" aria-labelledby="timeline-title" hidden>
    <h2 id="timeline-title">What happened</h2>
    <p id="timeline-text"></p>
    <div id="timeline-picture" role="img" aria-labelledby="timeline-title timeline-text"></div>
    <p class="small ends" aria-hidden="true"><span id="timeline-from"></span><span>now</span></p>
  </section>
  <section id="load" tabindex="-1" class="card" aria-labelledby="load-title">
    <h2 id="load-title">Load of this node</h2>
    <p id="load-text">The first values arrive in a few seconds.</p>
    <div id="load-charts"></div>
  </section>
  <div class="columns">
    <section id="picture" tabindex="-1" class="card" aria-labelledby="picture-title">
      <h2 id="picture-title">Who sees whom</h2>
      <p id="picture-text"></p>
      <svg viewBox="0 15 400 370" role="img" aria-labelledby="picture-title picture-text">
        <defs>
          <marker id="arrow" viewBox="0 0 10 10" refX="8" refY="5" markerWidth="7" markerHeight="7" orient="auto">
            <path d="M0 0 L10 5 L0 10 z" class="arrow"/>
          </marker>
        </defs>
        <g id="links"></g>
        <g id="dots"></g>
      </svg>
      <p class="small legend">★ leads · ~ degraded · ? suspect · ✕ down · dashed: does not answer · thick: most traffic of the chosen node</p>
    </section>
    <section id="nodes" tabindex="-1" class="card" aria-labelledby="nodes-title">
      <h2 id="nodes-title">Nodes, with the view of each</h2>
      <div class="scroll" tabindex="0" role="group" aria-label="Table of nodes">
        <table>
          <thead>
            <tr>
              <th scope="col">Node</th><th scope="col">Status</th><th scope="col">Sees</th>
              <th scope="col">Its leader</th><th scope="col">Its state</th><th scope="col">Up for</th>
              <th scope="col">Memory</th><th scope="col">CPU</th><th scope="col">Version</th><th scope="col">Protocol</th>
            </tr>
          </thead>
          <tbody id="node-rows"></tbody>
        </table>
      </div>
      <div id="detail" hidden>
        <h3 id="detail-name" tabindex="-1"></h3>
        <dl>
          <dt>Sees</dt><dd id="detail-sees" tabindex="0"></dd>
          <dt>Does not see</dt><dd id="detail-misses" tabindex="0"></dd>
          <dt>Its store</dt><dd id="detail-store"></dd>
          <dt>Started</dt><dd id="detail-started"></dd>
          <dt>Node.js</dt><dd id="detail-runtime"></dd>
          <dt>Address</dt><dd id="detail-address"></dd>
          <dt>Incarnation</dt><dd id="detail-incarnation"></dd>
        </dl>
        <table id="link-table" hidden>
          <caption>Traffic of its links since they were opened</caption>
          <thead><tr><th scope="col">With</th><th scope="col">Received</th><th scope="col">Sent</th></tr></thead>
          <tbody id="link-rows"></tbody>
        </table>
        <div class="actions" id="detail-actions"></div>
      </div>
    </section>
  </div>
  <section id="jobs" tabindex="-1" class="card" aria-labelledby="jobs-title" hidden>
    <h2 id="jobs-title">Scheduled jobs</h2>
    <ul id="job-list"></ul>
    <div id="schedules" hidden>
      <h3>Schedules made at run time</h3>
      <div class="row">
        <div id="schedule-handlers" class="row" role="group" aria-label="Filter by handler"></div>
        <label><input type="checkbox" id="schedules-failing"> Only failing</label>
      </div>
      <ul id="schedule-list"></ul>
      <div class="row">
        <button type="button" id="schedules-previous" hidden>Previous</button>
        <span id="schedules-page" role="status"></span>
        <button type="button" id="schedules-next" hidden>Next</button>
      </div>
    </div>
  </section>
  <div class="columns">
    <section id="store" tabindex="-1" class="card" aria-labelledby="store-title">
      <h2 id="store-title">Store</h2>
      <form id="prefix-form" role="search" class="row">
        <label for="prefix">Keys that begin with</label>
        <input id="prefix" autocomplete="off" spellcheck="false">
        <button type="submit">Show</button>
        <button type="button" id="new-key">New key</button>
      </form>
      <p id="key-count" role="status"></p>
      <ul id="keys" class="keys"></ul>
      <button type="button" id="more" hidden>More</button>
      <form id="editor" hidden aria-label="Key">
        <h3 id="editor-key" tabindex="-1" hidden></h3>
        <div id="key-field"><label for="key">Key</label> <input id="key" autocomplete="off" spellcheck="false"></div>
        <label for="value">Value, as JSON</label>
        <textarea id="value" rows="8" spellcheck="false"></textarea>
        <p><span id="editor-note" role="status"></span> <button type="button" id="reload-key" hidden>Take the new value</button></p>
        <div class="row">
          <label for="ttl">Expires after (ms)</label>
          <input id="ttl" aria-describedby="editor-expiry" inputmode="numeric" pattern="[0-9]*" size="8" autocomplete="off">
          <label for="ack">Acknowledged by</label>
          <select id="ack"><option>quorum</option><option>all</option><option>local</option></select>
        </div>
        <p id="editor-expiry"></p>
        <div class="actions">
          <button type="submit" class="primary">Save</button>
          <button type="button" id="delete-key" class="danger">Delete…</button>
        </div>
      </form>
      <div class="row">
        <button type="button" id="export">Export</button>
        <button type="button" id="import">Import…</button>
        <label><input type="checkbox" id="import-replace"> Import replaces what exists</label>
        <input type="file" id="import-file" hidden>
        <progress id="backup-progress" aria-labelledby="backup-status" hidden></progress>
      </div>
      <p id="backup-status" role="status"></p>
      <p><button type="button" id="purge" class="danger">Delete every key…</button></p>
    </section>
    <div class="column">
      <section id="groups" tabindex="-1" class="card" aria-labelledby="groups-title">
        <h2 id="groups-title">Groups</h2>
        <p id="group-count" role="status"></p>
        <ul id="group-list"></ul>
      </section>
      <section id="locks" tabindex="-1" class="card" aria-labelledby="locks-title">
        <h2 id="locks-title">Locks</h2>
        <p id="lock-count" role="status"></p>
        <div id="lock-table" class="scroll" tabindex="0" role="group" aria-label="Table of locks" hidden>
          <table>
            <thead><tr><th scope="col">Key</th><th scope="col">Held by</th><th scope="col">Age</th><th scope="col">Waiting</th><th scope="col">Token</th><th scope="col">Action</th></tr></thead>
            <tbody id="lock-rows"></tbody>
          </table>
        </div>
      </section>
      <section id="elections" tabindex="-1" class="card" aria-labelledby="elections-title" hidden>
        <h2 id="elections-title">Elections by name</h2>
        <p id="election-count" role="status"></p>
        <ul id="election-list"></ul>
      </section>
      <section id="partitions" tabindex="-1" class="card" aria-labelledby="partitions-title">
        <h2 id="partitions-title">Partitions</h2>
        <div class="row" role="group" aria-label="Recovery after a partition">
          <span>Recovery</span>
          <button type="button" id="recovery-automatic" aria-pressed="false">automatic</button>
          <button type="button" id="recovery-manual" aria-pressed="false">manual</button>
        </div>
        <p id="no-partitions">None that this node knows of.</p>
        <ul id="partition-list"></ul>
      </section>
      <section id="events" tabindex="-1" class="card" aria-labelledby="events-title">
        <h2 id="events-title">Events</h2>
        <p><input type="checkbox" id="log-store" autocomplete="off"> <label for="log-store">with writes and deletes, and members of groups</label></p>
        <ol id="log" class="without-store" tabindex="0" aria-label="Events, newest first" reversed></ol>
      </section>
    </div>
  </div>
</main>
<p id="spoken" class="unseen" role="log" aria-live="polite"></p>
<div id="toasts" role="status"></div>
`;
